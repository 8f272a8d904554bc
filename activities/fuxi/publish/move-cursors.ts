import { type CursorChange, type CursorFile, cursorPath, type TaskCursor } from '../../../services/fuxi/connections-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { asJobFailure, participantCode } from '../failures.ts';
import { hashOf } from '../hash.ts';
import { readStored } from '../plan/store-plan.ts';
import { codeToStore, readCode } from '../record/observe-cursor.ts';
import type { FuxiServices } from '../services.ts';
import type { JobLineage } from './lineage-change.ts';
/** Builds the part of a publication that moves the job's cursors. */
export interface FinishedCursor extends TaskCursor {
  task: string;
  /** The winning attempt of instance 0, if that has written a value. */
  attempt: number | 'given';
}

/** A container has written the file, so it must not set other fields of the change. */
async function readNext(pangu: PanguClient, runId: string, { task, attempt }: FinishedCursor): Promise<CursorFile> {
  const { version, value, start } = await readStored<CursorFile>(pangu, cursorPath(runId, task, attempt));
  return { version, value, start };
}

export const cursorChanges = (
  { pangu, sqlTables }: Pick<FuxiServices, 'pangu' | 'sqlTables'>,
  runId: string,
  cursors: readonly FinishedCursor[],
  origins: JobLineage['tasks'] = {},
): Promise<CursorChange[]> =>
  Promise.all(
    cursors.map(async (cursor) => {
      const [next, planned] = await Promise.all([readNext(pangu, runId, cursor), readCode(pangu, runId, cursor.task)]);
      const earlier = next.start?.isResumed ? (await sqlTables.readCursor(cursor)).code : undefined;
      const code = planned && codeToStore(planned, origins, earlier);
      return { ...cursor, ...next, ...(cursor.isExported && { value: undefined }), nextVersion: runId, code };
    }),
  );

/**
 * The activity that moves a cursor after its rows are exported. Until then, each run reads these rows again, so a failed export loses none. If
 * another run has published meanwhile, that one moves the cursor. Idempotent.
 */
export function createMoveCursor({ pangu }: Pick<FuxiServices, 'pangu'>) {
  return async function moveCursor({
    runId,
    publishedBy,
    cursor,
  }: {
    runId: string;
    publishedBy: string;
    cursor: FinishedCursor;
  }): Promise<void> {
    try {
      const change: CursorChange = { ...cursor, ...(await readNext(pangu, runId, cursor)), version: publishedBy, nextVersion: publishedBy };
      await pangu.publish(`${runId} ${hashOf(cursor.task)}`, [], { cursors: [change] });
    } catch (error) {
      if (participantCode(error) !== 'ReadChanged') throw asJobFailure(error, 'moving the cursor');
    }
  };
}
