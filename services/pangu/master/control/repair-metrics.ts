import { createMetrics } from '../../../base/metrics.ts';
import { PANGU_HEALING_METRICS } from '../../metrics.ts';

/** Metrics of repair and cleanup. Each master counts only its own work. */
export const repairMetrics = createMetrics(PANGU_HEALING_METRICS);
