import { counter, gauge } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** Authentication and authorization metrics. `outcome` is `admitted` or the error code. For refused calls by method, see Kuafu's metrics. */
export const ZHONGKUI_METRICS = {
  admissions: counter('feitian_zhongkui_admissions_total', 'Checked credentials, by outcome', 'outcome'),
  refusals: counter(
    'feitian_zhongkui_refusals_total',
    'Calls refused for lack of authentication or permission, by service and code',
    'service',
    'code',
  ),
  revocations: gauge('feitian_zhongkui_revocations', 'Revocations known to this process'),
  revocationsAgeSeconds: gauge(
    'feitian_zhongkui_revocations_age_seconds',
    'Time since the list of revocations was last known to be complete',
  ),
  tokenSeconds: gauge('feitian_zhongkui_token_remaining_seconds', "Remaining lifetime of this process's token"),
  certificateSeconds: gauge('feitian_zhongkui_certificate_remaining_seconds', "Remaining lifetime of this host's certificate"),
} as const satisfies MetricSpecs;
