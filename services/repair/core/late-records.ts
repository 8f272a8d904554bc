/** A table whose job fails keeps a record that equals its inputs. So whoever shows lineage adds the statuses, and never calls a late table fresh. */
import type { CheckedRecord, Freshness, Lineage } from '../../lineage/contract.ts';
import { isPath } from '../../lineage/core/locations.ts';
import type { TableStatus } from '../../shennong/status-contract.ts';
import type { LineageAnswer } from '../question-contract.ts';

export function tablesIn({ records, upstream, downstream }: Lineage): string[] {
  const locations = [...records, ...upstream, ...downstream].map(({ output }) => output.location);
  return [...new Set(locations)].filter((location) => !isPath(location));
}

/** Marks the newest record of each late table. Its earlier partitions are not late. */
export function withStatuses<Given extends Lineage>(lineage: Given, statuses: readonly TableStatus[]): Given & LineageAnswer {
  const late = new Set(statuses.filter(({ state }) => state === 'late').map(({ name }) => name));
  const mark = <Each extends CheckedRecord>(records: Each[]): Each[] => {
    const oldestFirst = records.toSorted((a, b) => a.date.localeCompare(b.date) || a.publishedAtMs - b.publishedAtMs);
    const newest = new Map(oldestFirst.map((record) => [record.output.location, record]));
    const isLate = (record: Each): boolean => late.has(record.output.location) && newest.get(record.output.location) === record;
    return records.map((record) => (isLate(record) ? { ...record, isLate: true } : record));
  };
  const status = statuses.find(({ name }) => name === lineage.records[0]?.output.location);
  return { ...lineage, records: mark(lineage.records), upstream: mark(lineage.upstream), downstream: mark(lineage.downstream), status };
}

export const shownState = ({ isLate, freshness }: CheckedRecord): Freshness | 'late' => (isLate ? 'late' : freshness);
