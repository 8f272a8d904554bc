/** Finds Shennong's records of firing alerts ("anomalies") whose alert is no longer active in Prometheus. */
import { z } from 'zod';
import type { Anomaly } from '../contract.ts';

const ruleSchema = z.object({
  name: z.string(),
  /** `unknown` until the rule has been evaluated. */
  health: z.string(),
  /** Includes pending alerts: after a restart of Prometheus, an ongoing alert is pending at first. */
  alerts: z.array(z.object({ labels: z.record(z.string(), z.string()) })).nullish(),
});

export const rulesSchema = z.object({ data: z.object({ groups: z.array(z.object({ rules: z.array(ruleSchema) })) }) });

/** A record whose alert has no rule comes from another sender, and is not returned. A record may have extra labels: Prometheus's external ones. */
export function recordsOfEndedAlerts<Record extends Pick<Anomaly, 'alert' | 'labels'>>(
  firing: readonly Record[],
  { data }: z.output<typeof rulesSchema>,
): Record[] {
  const all = data.groups.flatMap(({ rules }) => rules);
  return firing.filter(({ alert, labels }) => {
    const rules = all.filter(({ name }) => name === alert);
    const isActive = rules.some(({ alerts }) =>
      alerts?.some((each) => Object.entries(each.labels).every(([name, value]) => labels[name] === value)),
    );
    return rules.length > 0 && rules.every(({ health }) => health === 'ok') && !isActive;
  });
}
