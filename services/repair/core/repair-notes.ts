import { shellWord } from '../../base/shell-words.ts';
import { quantity } from '../../base/units.ts';
import type { Backfill, RepairPlan } from '../../fuxi/backfill-contract.ts';
import { isStepTable } from '../../fuxi/core/job-master/pipelines.ts';
import type { LineageRecord, Output } from '../../lineage/contract.ts';
import { outputName } from '../../lineage/core/locations.ts';
import { outputKey } from './match-outputs.ts';
import type { PeriodNode } from './plan-repair.ts';

export interface RepairGraph {
  nodes: PeriodNode[];
  /** The runs that have read an output of these jobs, but that no schedule can repeat. */
  unscheduled: { output: Output; reader: LineageRecord }[];
  /** The number of readers that the user may not see. */
  withheld: number;
}

/** Says what may be out of date even after the repair. */
export function notesOn(
  { nodes, unscheduled, withheld }: RepairGraph,
  runs: RepairPlan['runs'],
  { job: { name }, only }: Backfill,
): string[] {
  const planned = new Set(runs.map(({ job, period }) => `${job} ${period}`));
  const running = new Set(nodes.filter(({ job, period }) => planned.has(`${job} ${period}`)));
  const renewed = new Set([...running].flatMap(({ outputs }) => outputs));
  const left = nodes.filter((node) => node.job === name && node.isChosen && node.state === 'unknown' && !running.has(node));
  // If they were asked for, each has a note of its own.
  const unchecked = only?.includes('unknown') ? [] : left;
  const spared = unchecked.filter(({ risk, merged }) => risk || merged.length > 0).length;
  const unknown = unchecked.length - spared;
  const readers = unscheduled
    .filter(({ output, reader }) => renewed.has(outputKey(output)) && !isStepTable(reader.output.location))
    .map(
      ({ reader }) =>
        `no schedule renews ${outputName(reader.output)}; afterwards, use: feitian job run-again ${shellWord(reader.workflowId)}`,
    );
  return [
    ...(unknown > 0
      ? [`the state of ${quantity(unknown, 'period')} of ${name} is unknown; to run those too, add "unknown" to --only`]
      : []),
    ...(spared > 0
      ? [
          `the state of ${quantity(spared, 'period')} of ${name} is unknown, so corrections of the input may be missing; a repair spares these, because another run could do harm. See: feitian job days ${shellWord(name)}`,
        ]
      : []),
    ...(withheld > 0 ? ['outputs that you may not read were made from these jobs too'] : []),
    ...new Set(readers),
  ];
}
