import { JOB_METRICS } from '../../services/fuxi/metrics.ts';
import { increased, sum } from '../promql.ts';
import type { AlertGroup } from './alert.ts';

/** Prometheus alert rules about jobs. */
export const fuxiAlerts: AlertGroup = {
  name: 'feitian-fuxi',
  alerts: [
    {
      name: 'JobFailing',
      expression: `${sum(increased(JOB_METRICS.jobs, { outcome: 'failed' }, '10m'))} > 0`,
      severity: 'warning',
      summary: 'Jobs failed within the last ten minutes',
      description:
        'A job failed after all retries: its document was not valid, its program failed repeatedly, or its input does not exist. It has left no output. The Web UI shows the reason.',
    },
  ],
};
