/** Plans the tasks that read a database. Only containers may connect, so the task `<name>.size` first measures a table. */

import { READER_BYTES_MIN, sizeTaskOf } from '../../../services/fuxi/connections-contract.ts';
import type { EncodedTask } from '../../../services/fuxi/core/document/encoding.ts';
import { allowsParts, isExtract, type Job, type Task } from '../../../services/fuxi/core/document/job.ts';
import type { FuxiServices } from '../services.ts';

const READERS_MAX = 32;

const readersMaxOf = ({ resources, atOnce = READERS_MAX }: Pick<Task, 'resources' | 'atOnce'>): number =>
  Math.min(READERS_MAX, atOnce, ...Object.values(resources.slots ?? {}));

/** The stages of a read that may be worth dividing. */
export function extractStages(task: Task): Task[] | undefined {
  const { name, program, load: _load, isResult: _result, cursor: _cursor, needs: _needs, ...settings } = task;
  if (!isExtract(program) || program.source.table === undefined || !allowsParts(task) || readersMaxOf(task) < 2) return undefined;
  const probe: Task = { ...settings, name: sizeTaskOf(name), program: { ...program, kind: 'probe' }, output: { kind: 'none' } };
  return [probe, { ...task, needs: [probe.name] }];
}

interface ExtractToSize extends Pick<Job, 'user' | 'quotaGroup' | 'priority'> {
  task: EncodedTask;
  bytes: number;
}

/** The activity that chooses the number of readers. They must start together, so there are no more than could start now. */
export function createSizeExtract({ fuxiMaster }: Pick<FuxiServices, 'fuxiMaster'>) {
  return async function sizeExtract({ task, bytes, ...job }: ExtractToSize): Promise<number> {
    const { name, resources, labels } = task;
    const want = Math.min(readersMaxOf(task), Math.floor(bytes / READER_BYTES_MIN));

    const { tasks } = await fuxiMaster.forecast({ ...job, tasks: [{ name, want, resources, labels }] });
    return Math.max(1, tasks[0]!.now);
  };
}
