import type { Counter } from 'prom-client';
import type { Logger } from '../base/log.ts';
import type { TargetGroup } from './core/targets.ts';
import type { AnomalyStore } from './store.ts';

/** Dependencies of Shennong's operations. `store` holds the history of alerts ("anomalies"), and `events` counts its changes. */
export interface ShennongContext {
  readonly store: AnomalyStore;
  /** The current scrape targets for Prometheus. */
  targets(): TargetGroup[];
  /** Whether Shennong asks Prometheus which alerts have ended. */
  readonly asksPrometheus: boolean;
  readonly events: Counter<'alert' | 'status'>;
  readonly log: Logger;
}
