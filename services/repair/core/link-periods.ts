/** Finds what each period depends on: by its `after`, by the inputs in its document, and by what lineage has recorded. */

import { append } from '../../base/append.ts';
import type { DeclaredInput } from '../../fuxi/core/document/declared-data.ts';
import type { Output } from '../../lineage/contract.ts';
import { mayRead, outputKey } from './match-outputs.ts';
import { OutputIndex } from './output-index.ts';
import type { PeriodNode } from './plan-repair.ts';

export interface DeclaredPeriod {
  node: PeriodNode;
  inputs: DeclaredInput[];
  /** What its checks read of the job's own tables. Runs that write that at the same time would conflict. */
  checkedInputs?: DeclaredInput[];
  outputs: Output[];
  /** `date` is a month, a day or an hour. */
  after: { name: string; date: string }[];
  /** The outputs that its runs have read. */
  recordedInputs: Output[];
  /**
   * Set only for a period that predates the schedule and has never run: the job's inputs for a date in the far future. An output that these also
   * match, such as a whole table, is not specific to this period, so it is no reason to run it. Nor is an earlier period of the same job.
   */
  farFutureInputs?: DeclaredInput[] | undefined;
}

/** The lengths of the prefixes of `2026-01-31T02:15` that name its month, day, hour and minute. */
const DATE_PREFIX_LENGTHS = [7, 10, 13, 16];

/** Adds each period's dependencies to the `upstream` of its node, and returns the nodes. */
export function linkPeriods(periods: readonly DeclaredPeriod[]): PeriodNode[] {
  const [writers, byDatePrefix] = [new Map<string, PeriodNode[]>(), new Map<string, PeriodNode[]>()];
  for (const { node } of periods) {
    for (const key of node.outputs) append(writers, key, node);
    for (const length of DATE_PREFIX_LENGTHS) append(byDatePrefix, `${node.job}@${node.date.slice(0, length)}`, node);
  }
  // As for `after`, the last period before a span without a scheduled time stands for it.
  const fallback = (job: string, span: string): PeriodNode[] => {
    const last = periods.findLast(({ node }) => node.job === job && node.date < span);
    return last ? [last.node] : [];
  };
  const index = new OutputIndex(new Map(periods.flatMap(({ outputs }) => outputs).map((output) => [outputKey(output), output])).values());
  for (const { node, inputs, checkedInputs = [], after, recordedInputs, farFutureInputs } of periods) {
    const link = (other: PeriodNode, output?: string): void => {
      // A job that reads all of its own table builds on its earlier periods only.
      if (other.job === node.job && (other.date >= node.date || farFutureInputs)) return;
      const { waits = false, reads = [] } = node.upstream.get(other) ?? {};
      node.upstream.set(other, output === undefined ? { waits: true, reads } : { waits, reads: [...reads, output] });
    };
    for (const { name, date } of after) for (const other of byDatePrefix.get(`${name}@${date}`) ?? fallback(name, date)) link(other);
    const read = [...inputs.flatMap((input) => index.readBy(input)), ...recordedInputs];
    const hasReasonToRun = node.upstream.size > 0 || read.some((output) => !farFutureInputs?.some((input) => mayRead(input, output)));
    for (const key of new Set(hasReasonToRun ? read.map(outputKey) : [])) for (const other of writers.get(key) ?? []) link(other, key);
    for (const other of checkedInputs.flatMap((input) => index.readBy(input)).flatMap((output) => writers.get(outputKey(output))!))
      if (other.job === node.job && other.date < node.date && !node.upstream.has(other))
        node.upstream.set(other, { waits: false, reads: [] });
  }
  return periods.map(({ node }) => node);
}
