/** Reads one part of a database's table or query. Instance 0 begins the snapshot, and keeps it open until all others have joined. */

import { join } from 'node:path';
import { joinNotes } from '../../base/notes.ts';
import type { DatabaseSession, Snapshot } from '../../connections/database-contract.ts';
import { awaitJson } from '../await-json.ts';
import type { ExtractProgram } from '../connections-contract.ts';
import { type OneOutput, outputsOf } from '../contract.ts';
import { savedDirectory } from '../files-contract.ts';
import type { ProgramOutcome } from '../runner/runner-services.ts';
import { deliverResult } from '../sql/deliver-result.ts';
import { openCursor } from './attempt-cursor.ts';
import type { ConnectionAttempt } from './prepare-connection.ts';
import { viewWarnings } from './view-warnings.ts';

/** The width of the rows is unknown, and this lets DuckDB limit a row group by bytes. One thread keeps their order, and is as fast as the server's one. */
export const EXTRACT_DATABASE = { threads: 1, settings: { preserve_insertion_order: 'false' } };

export async function extract(session: DatabaseSession, { source }: ExtractProgram, attempt: ConnectionAttempt): Promise<ProgramOutcome> {
  const { assignment, services, workspace, output, counts } = attempt;
  const { job, task, instance, variables } = assignment;
  const [pangu, count] = [await services.pangu(), Number(variables?.WORLD_SIZE ?? 1)];
  // A retry of the job takes this directory over, and has the same attempt numbers.
  const meeting = `${savedDirectory(job.runId, task)}/snapshot.${job.runId}.${assignment.attempt}`;
  const read = (snapshot: Snapshot): Promise<void> =>
    session.read(snapshot, { index: instance, count }, workspace, async (query) => {
      counts.recordsIn = await deliverResult(
        workspace.connection,
        query,
        outputsOf<OneOutput>(assignment.output),
        join(workspace.directory, 'result'),
        output,
      );
    });
  if (instance > 0) {
    const snapshot = await awaitJson<Snapshot>(pangu, meeting);
    await session.join(snapshot);
    await pangu.writeFile(`${meeting}.${instance}`, 'true');
    return read(snapshot).then(() => ({}));
  }
  const cursor = source.since === undefined ? undefined : await openCursor(assignment, pangu);
  const snapshot = await session.begin(source, cursor?.value);
  if (count > 1) await pangu.writeFile(meeting, JSON.stringify(snapshot), { parents: true });
  await read(snapshot);
  for (let other = 1; other < count; other++) await awaitJson(pangu, `${meeting}.${other}`);
  await cursor?.save(snapshot.cursor);
  const notes = joinNotes(snapshot, await viewWarnings(workspace.connection, source, snapshot));
  const { isIncremental, looseColumns } = snapshot;
  return { report: { ...notes, isIncremental, looseColumns, cursorMovedBy: cursor?.movedBy } };
}
