import { shellWord } from '../../base/shell-words.ts';
import { quantity } from '../../base/units.ts';
import type { RepairPlan } from '../../fuxi/backfill-contract.ts';
import { isStepTable } from '../../fuxi/core/job-master/pipelines.ts';
import type { LineageRecord, Output } from '../../lineage/contract.ts';
import { outputName } from '../../lineage/core/locations.ts';
import { outputKey } from './match-outputs.ts';
import type { PeriodNode, RepairChoice } from './plan-repair.ts';

export interface RepairGraph {
  nodes: PeriodNode[];
  /** The runs that have read an output of these jobs, but that no schedule can repeat. */
  unscheduled: { output: Output; reader: LineageRecord }[];
  /** The number of readers that the user may not see. */
  withheld: number;
}

/** Says what may be out of date even after the repair. @param unknownAdvice how to run the periods of a job whose state is unknown */
export function notesOn(
  { nodes, unscheduled, withheld }: RepairGraph,
  runs: RepairPlan['runs'],
  { job, only }: RepairChoice,
  unknownAdvice: (job: string) => string,
): string[] {
  const planned = new Set(runs.map(({ job, period }) => `${job} ${period}`));
  const running = new Set(nodes.filter(({ job, period }) => planned.has(`${job} ${period}`)));
  const renewed = new Set([...running].flatMap(({ outputs }) => outputs));
  const left = nodes.filter((node) => node.isChosen && node.state === 'unknown' && !running.has(node));
  // If they were asked for, each has a note of its own.
  const unchecked = only?.includes('unknown') ? [] : left;
  const readers = unscheduled
    .filter(({ output, reader }) => renewed.has(outputKey(output)) && !isStepTable(reader.output.location))
    .map(
      ({ reader }) =>
        `no schedule renews ${outputName(reader.output)}; afterwards, use: feitian job run-again ${shellWord(reader.workflowId)}`,
    );
  return [
    ...[job].flat().flatMap((name) => unknownNotes(name, unchecked, unknownAdvice(name))),
    ...(withheld > 0 ? ['outputs that you may not read were made from these jobs too'] : []),
    ...new Set(readers),
  ];
}

function unknownNotes(name: string, unchecked: readonly PeriodNode[], advice: string): string[] {
  const own = unchecked.filter(({ job }) => job === name);
  const spared = own.filter(({ risk, merged }) => risk || merged.length > 0).length;
  const unknown = own.length - spared;
  return [
    ...(unknown > 0 ? [`the state of ${quantity(unknown, 'period')} of ${name} is unknown; to run those too, ${advice}`] : []),
    ...(spared > 0
      ? [
          `the state of ${quantity(spared, 'period')} of ${name} is unknown, so corrections of the input may be missing; a repair spares these, because another run could do harm. See: feitian job days ${shellWord(name)}`,
        ]
      : []),
  ];
}
