/** One answer to an instant query: labels and value. */
export interface Sample {
  metric: Record<string, string>;
  value: [number, string];
}

/** Queries a real Prometheus by its HTTP API. Throws its error if the query is invalid. */
export async function ask(prometheus: string, expression: string): Promise<Sample[]> {
  const response = await fetch(`${prometheus}/api/v1/query`, { method: 'POST', body: new URLSearchParams({ query: expression }) });
  const { status, error, data } = (await response.json()) as { status: string; error?: string; data?: { result: Sample[] } };
  if (status !== 'success') throw new Error(`${error}: ${expression}`);
  return data!.result;
}

/** Substitutes variables as Grafana does when "All" is selected. */
export function substituted(expression: string): string {
  const whole = expression
    .replaceAll('$__rate_interval', '1m')
    .replaceAll('$__interval', '1h')
    .replaceAll(/\$(node|role|application|action|bucket|table|team)\b/g, '.*');
  if (whole.includes('$')) throw new Error(`a variable is left: ${whole}`);
  return whole;
}

export interface RuleState {
  name: string;
  health: string;
  lastError?: string;
  state: string;
}

/** The state of the alert rules that Prometheus evaluates. */
export async function rulesOf(prometheus: string): Promise<RuleState[]> {
  const response = await fetch(`${prometheus}/api/v1/rules?type=alert`);
  const { data } = (await response.json()) as { data: { groups: { rules: RuleState[] }[] } };
  return data.groups.flatMap(({ rules }) => rules);
}
