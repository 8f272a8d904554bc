/** Follows the lineage of an output upstream, to where its trouble begins. */
import type { Lineage } from '../../../services/lineage/contract.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';

export type Made = Lineage['records'][number];

const byName = ({ records, upstream }: Lineage): Map<string, Made> =>
  new Map([...upstream, ...records].map((record) => [outputName(record.output), record]));

/** From the latest stale record of the target to the one that is stale for a reason of its own. Empty if the target is not stale. */
export function staleChain(lineage: Lineage): Made[] {
  const [all, chain] = [byName(lineage), [] as Made[]];
  for (let record = lineage.records.findLast(({ freshness }) => freshness === 'stale'); record; ) {
    chain.push(record);
    const inputs: Made[] = record.reasons.flatMap(({ kind, subject = '' }) => (kind === 'inputStale' && all.get(subject)) || []);
    record = inputs.find((input) => !chain.includes(input));
  }
  return chain;
}

/** For each job at or above the target, the shortest chain of records that leads to it. The nearest jobs come first. */
export function chainsToJobs(lineage: Lineage): Made[][] {
  const [all, chains, seen] = [byName(lineage), new Map<string, Made[]>(), new Map<Made, Made[]>()];
  for (const record of lineage.records.toReversed()) seen.set(record, [record]);
  // The iteration of a map also visits what is added meanwhile.
  for (const [record, chain] of seen) {
    const job = JSON.stringify([record.job, record.quotaGroup]);
    if (!chains.has(job)) chains.set(job, chain);
    for (const output of record.inputs.flatMap(({ outputs }) => outputs)) {
      const input = all.get(outputName(output));
      if (input && !seen.has(input)) seen.set(input, [...chain, input]);
    }
  }
  return [...chains.values()];
}
