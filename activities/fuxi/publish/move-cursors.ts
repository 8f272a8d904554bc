import { type CursorChange, type CursorFile, cursorPath, type TaskCursor } from '../../../services/fuxi/connections-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { asJobFailure, participantCode } from '../failures.ts';
import { hashOf } from '../hash.ts';
import { readStored } from '../plan/store-plan.ts';
import type { FuxiServices } from '../services.ts';
/** Builds the part of a publication that moves the job's cursors. */
export interface FinishedCursor extends TaskCursor {
  task: string;
  /** The winning attempt of instance 0. */
  attempt: number;
}

const readNext = (pangu: PanguClient, runId: string, { task, attempt }: FinishedCursor): Promise<CursorFile> =>
  readStored<CursorFile>(pangu, cursorPath(runId, task, attempt));

export const cursorChanges = (pangu: PanguClient, runId: string, cursors: readonly FinishedCursor[]): Promise<CursorChange[]> =>
  Promise.all(
    cursors.map(async (cursor) => ({
      ...cursor,
      ...(await readNext(pangu, runId, cursor)),
      ...(cursor.isExported && { value: undefined }),
      nextVersion: runId,
    })),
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
