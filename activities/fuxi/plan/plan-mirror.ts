/** A mirror's readers start together, so their number must be known before. The last run has measured the source, or else a first stage does. */

import { sizeTaskOf } from '../../../services/fuxi/connections-contract.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { type CopyState, type MirrorProgram, namesTable } from '../../../services/fuxi/mirror-contract.ts';
import type { FuxiServices } from '../services.ts';

/** The states of the copies that an earlier run has made of these tables, whichever job it was. */
export const statesOf = <State extends Pick<CopyState, 'source'>>(
  { connection, tables }: MirrorProgram,
  states: readonly State[],
): State[] => states.filter(({ source }) => source.connection === connection && tables.some((pattern) => namesTable(pattern, source)));

/** The stages of a mirror whose size is unknown. */
export async function mirrorStages({ sqlTables }: Pick<FuxiServices, 'sqlTables'>, task: Task): Promise<Task[] | undefined> {
  const { name, program, needs: _needs, ...settings } = task;
  if (program.kind !== 'mirror') return undefined;
  // One instance only watches.
  const allowsOneReader = Math.min(task.atOnce ?? Number.POSITIVE_INFINITY, ...Object.values(task.resources.slots ?? {})) <= 2;
  if (allowsOneReader || statesOf(program, await sqlTables.mirrors.readStates(program.schema)).length > 0) return undefined;
  const { connection, tables, except } = program;
  const probe: Task = { ...settings, name: sizeTaskOf(name), program: { kind: 'probe', connection, measures: { tables, except } } };
  return [probe, { ...task, needs: [probe.name] }];
}
