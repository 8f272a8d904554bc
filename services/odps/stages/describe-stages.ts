import { quantity } from '../../base/units.ts';
import type { QueryPlan } from '../../fuxi/query-contract.ts';

/** For `explain`, one line for each stage of a large query: how many instances run it, and what they read. */
export const describeStages = ({ stages, partitions }: QueryPlan): string[] =>
  stages.map(({ name, instances, reads }) => {
    const sources = new Set(Object.values(reads).map((read) => ('stage' in read ? read.stage : read.table)));
    const from = sources.size === 0 ? '' : `, from ${[...sources].join(', ')}`;
    return `stage ${name}: ${quantity(instances === 'all' ? partitions : 1, 'instance')}${from}`;
  });
