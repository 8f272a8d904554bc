/** What the TaskMasters of an unfinished task have completed. With `cache`, a later run skips these instances. */

import type { UsedFiles } from '../../batch-contract.ts';
import type { Winners } from '../../contract.ts';
import { numbersIn, rangesOf } from '../plan/instance-ranges.ts';
import type { PlannedTask } from '../plan/planned-job.ts';
import { type TaskToKeep, winnersOfReuse } from '../reuse/kept-outputs.ts';
import { joinUsedFiles } from '../reuse/used-files.ts';
import { replaceWinners } from '../task-master/winners.ts';

export interface FinishedPart {
  /** The instances that have succeeded without a rejected row, as ranges. */
  done: [number, number][];
  winners: Winners;
  used: UsedFiles | undefined;
}

export class FinishedInstances {
  readonly #parts = new Map<string, FinishedPart[]>();

  add(task: string, part: FinishedPart): void {
    if (part.done.length > 0) this.#parts.set(task, [...(this.#parts.get(task) ?? []), part]);
  }

  get tasks(): string[] {
    return [...this.#parts.keys()];
  }

  /** With the instances that the task has taken from an earlier run. */
  outcomeOf(task: string, planned: PlannedTask): Pick<TaskToKeep, 'winners' | 'used' | 'open'> {
    const [parts, reuse] = [this.#parts.get(task)!, planned.skipping?.reuse];
    const done = new Set(parts.flatMap((part) => numbersIn(part.done)));
    return {
      winners: parts.reduce((all, part) => replaceWinners(all, part.winners, numbersIn(part.done)), winnersOfReuse(planned)),
      used: joinUsedFiles([...parts, ...(reuse ? [reuse] : [])].map(({ used }) => used)),
      open: rangesOf(numbersIn(reuse?.toRun ?? [[0, planned.instances]]).filter((instance) => !done.has(instance))),
    };
  }
}
