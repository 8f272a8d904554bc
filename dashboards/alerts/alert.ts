/** One alert: its condition, its severity, and texts that say what to do. The other fields of a Prometheus rule are derived from these. */
export interface Alert {
  /** Name in CamelCase, as Alertmanager shows it. Its runbook is `runbooks/<name in kebab-case>.md`. */
  name: string;
  /** PromQL. The alert is active for each series in the result. */
  expression: string;
  /** How long the condition must hold before the alert fires. It should be longer than problems that resolve themselves last. @default '0s' */
  for?: string;
  /** `critical`: something does not work now. `warning`: something will soon fail, has lost redundancy, or affects a single job. */
  severity: 'critical' | 'warning';
  /** One line for lists. This and the description may contain labels as `{{ $labels.node }}`, and the value as `{{ $value }}`. */
  summary: string;
  /** What the alert means and what the cluster does by itself, in two or three sentences. */
  description: string;
  /** The page of the alert's subject, below the address of the pages. It may contain labels too. */
  page?: string;
}

export interface AlertGroup {
  name: string;
  alerts: readonly Alert[];
  /** Series that are stored after each evaluation of the alerts, as PromQL by name. */
  recorded?: Readonly<Record<string, string>>;
}

/** Builds a Prometheus rule file. `runbooks` is the base URL of the runbooks, and `pages` that of the cluster's pages. */
export function ruleFile(groups: readonly AlertGroup[], runbooks: string, pages?: string): object {
  return {
    groups: groups.map(({ name, alerts, recorded = {} }) => ({
      name,
      rules: [
        ...alerts.map((alert) => alertRule(alert, runbooks, pages)),
        ...Object.entries(recorded).map(([record, expr]) => ({ record, expr })),
      ],
    })),
  };
}

function alertRule(alert: Alert, runbooks: string, pages: string | undefined): object {
  return {
    alert: alert.name,
    expr: alert.expression,
    ...(alert.for ? { for: alert.for } : {}),
    labels: { severity: alert.severity },
    annotations: {
      summary: alert.summary,
      description: alert.description,
      runbook_url: `${runbooks.replace(/\/+$/, '')}/${runbookFileName(alert.name)}`,
      ...(pages && alert.page ? { page_url: `${pages}/${alert.page}` } : {}),
    },
  };
}

export function runbookFileName(alert: string): string {
  return `${alert.replaceAll(/(?<=[a-z])(?=[A-Z])/g, '-').toLowerCase()}.md`;
}
