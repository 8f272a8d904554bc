/** An operator of DuckDB's plan, from `explain (format json)`. The `operator_` fields are measurements from `explain analyze`. */
export interface PlanStep {
  name?: string;
  operator_name?: string;
  operator_cardinality?: number;
  /** In seconds. */
  operator_timing?: number;
  extra_info: Readonly<Record<string, string | readonly string[]>>;
  children: readonly PlanStep[];
}

/** These keys repeat the operator's name or row estimate, or name files local to this process. */
const OMITTED_KEYS = new Set(['Function', 'Total Files Read', 'Filename(s)', 'Estimated Cardinality', 'Text']);

/** Formats a plan with one line per operator, and its inputs indented below it. */
export function planLines(steps: readonly PlanStep[], depth = 0): string[] {
  return steps.flatMap((step) => {
    const { name, operator_name: operator = name ?? '', extra_info: info, children } = step;
    if (operator === 'EXPLAIN_ANALYZE') return planLines(children, depth);
    const details = Object.entries(info).flatMap(([key, value]) => (OMITTED_KEYS.has(key) ? [] : [`${key}: ${[value].flat().join(', ')}`]));
    return [`${'  '.repeat(depth)}${[operator.trim(), ...details, ...rowsOf(step)].join(' | ')}`, ...planLines(children, depth + 1)];
  });
}

function rowsOf({ operator_cardinality: rows, operator_timing: seconds = 0, extra_info: info }: PlanStep): string[] {
  if (rows !== undefined) return [`${rows} rows`, `${seconds.toFixed(3)} s`];
  const expected = info['Estimated Cardinality'];
  return expected === undefined ? [] : [`about ${expected} rows`];
}
