/** Reads one table of a mirror, and finds what its copy needs. */

import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { asWarnings, type Notes, notesAbout } from '../../base/notes.ts';
import { ConnectionError } from '../../connections/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { awaitJson } from '../await-json.ts';
import type { TableRead } from '../core/plan/mirror-reads.ts';
import type { CopyWorkspace, CopyWriter, SourceKeys, UploadSet } from '../engine-contract.ts';
import type { GangEvents } from '../gang-events.ts';
import {
  type Copy,
  type CopyChange,
  type CopyFile,
  changesRows,
  type FileChanges,
  type GivenMirror,
  type MirrorProgram,
  type MirrorSession,
  type MirrorSnapshot,
  nulledWarnings,
  oddColumnsOf,
  type ReaderResult,
  type RowChoice,
  type RowsRead,
  refusalAdvice,
  type SourceColumn,
  sourceNameOf,
  type TableReader,
  typeNotes,
} from '../mirror-contract.ts';
import type { ConnectionAttempt } from './prepare-connection.ts';

export interface MirrorRun extends ConnectionAttempt {
  session: MirrorSession;
  snapshot: MirrorSnapshot;
  program: MirrorProgram;
  given: GivenMirror;
  pangu: PanguClient;
  writer: CopyWriter;
  uploads: UploadSet;
  events: GangEvents;
  /** The directory in Pangu that all instances of this attempt share. */
  round: string;
  notes: Notes[];
}

type Done = ReaderResult['tables'][number];

/** One table while it is read. `copy` is set only if it has the right columns already. */
interface Target {
  workspace: CopyWorkspace;
  source: SourceColumn[];
  columns: CopyChange['columns'];
  copy: Copy | undefined;
  /** What each read of its rows has turned into null. */
  nulled: RowsRead['nulled'][];
}

/** The file that the reader of a part leaves for the first one. */
interface StoredPart extends Pick<Target, 'nulled'> {
  files: CopyFile[];
}

export const mirrorTable = (run: MirrorRun, read: TableRead): Promise<Done> =>
  withWorkspace(run, read, (workspace) =>
    run.session.withTable(run.snapshot, run.snapshot.tables[read.index]!, async (reader) => {
      const { since } = read;
      const { columns, counts } = await reader.survey(since);
      const target = await targetOf(run, read, workspace, columns);
      if (target.copy && counts && 2 * counts.changed <= counts.rows)
        return doneOf(run, read, target, await changesSince(run, read, reader, target, counts));
      const why = !target.copy ? 'its decimals need another type' : counts ? 'most of its rows were written' : 'the server has no xmin';
      const local = await readRows(run, read, reader, target, {});
      const changes = target.copy && (await run.writer.applyDifference(workspace, target.copy, local));
      const whole = { ...read, whyWhole: read.whyWhole ?? why };
      return doneOf(run, whole, target, changes ?? run.writer.replacing(copyOf(run, read), await run.uploads.add(local)));
    }),
  );

/** @returns for the first part's reader, the comparison that needs all parts but no session */
export async function mirrorPart(run: MirrorRun, read: TableRead, columns: SourceColumn[]): Promise<(() => Promise<Done>)[]> {
  const { session, snapshot, pangu, round, uploads, events } = run;
  const part = { index: read.readers.indexOf(run.assignment.instance), count: read.readers.length };
  const listOf = (index: number): string => `${round}/part.${read.index}.${index}`;
  await withWorkspace(run, read, async (workspace) => {
    const target = await targetOf(run, read, workspace, columns);
    const local = await session.withTable(snapshot, snapshot.tables[read.index]!, (reader) =>
      readRows(run, read, reader, target, { part }),
    );
    const files = await uploads.add(local);
    await uploads.flush();
    await pangu.writeFile(listOf(part.index), JSON.stringify({ files, nulled: target.nulled } satisfies StoredPart));
    events.notify();
  });
  const compare = async (workspace: CopyWorkspace): Promise<Done> => {
    const target = await targetOf(run, read, workspace, columns);
    const parts = await Promise.all(read.readers.map((_, index) => awaitJson<StoredPart>(pangu, listOf(index), { events })));
    const stored = parts.flatMap(({ files }) => files);
    target.nulled.push(...parts.flatMap(({ nulled }) => nulled));
    const changes = target.copy && (await run.writer.applyDifference(workspace, target.copy, await run.writer.download(workspace, stored)));
    return doneOf(run, read, target, changes ?? run.writer.replacing(copyOf(run, read), stored));
  };
  return part.index === 0 ? [() => withWorkspace(run, read, compare)] : [];
}

async function changesSince(
  run: MirrorRun,
  read: TableRead,
  reader: TableReader,
  target: Target,
  { rows, changed }: { rows: number; changed: number },
): Promise<FileChanges> {
  const [{ workspace, source }, key] = [target, run.snapshot.tables[read.index]!.key!];
  const columns = source.filter(({ name }) => key.includes(name));
  const isCountable = isPlainInteger(columns.find(({ name }) => name === key[0])!);
  const keys: SourceKeys = {
    countByRange: isCountable ? reader.countByRange : undefined,
    read: (bounds, use) => reader.read({ columns, bounds }, workspace, use),
  };
  const local = changed > 0 ? await readRows(run, read, reader, target, { since: read.since }) : [];
  const changes = await run.writer.applyChanges(workspace, target.copy!, { key, rows, local, keys }, run.uploads);
  if (changes) return changes;
  throw new ConnectionError('Refused', `with all changes, the copy would not have the source's ${rows} rows; run the job with --fresh`);
}

/** Whether the source and the copy both have the column as an integer. */
const isPlainInteger = ({ type, isList, spelling }: SourceColumn): boolean =>
  /^(SMALLINT|INTEGER|BIGINT)$/.test(type) && !isList && !spelling;

async function readRows(
  run: MirrorRun,
  read: TableRead,
  reader: TableReader,
  target: Target,
  choice: Partial<RowChoice>,
): Promise<CopyFile[]> {
  const { workspace, source, columns } = target;
  const local = await run.writer.storeRows(workspace, columns, async (use) => {
    const { warnings, nulled } = await reader.read({ ...choice, columns: source }, workspace, use);
    target.nulled.push(nulled);
    run.notes.push(notesAbout(read.name, asWarnings(warnings)));
  });
  run.counts.recordsIn += run.writer.rowsOf(local);
  return local;
}

const copyOf = ({ given }: MirrorRun, { name }: TableRead): Copy | undefined => given.copies.find(({ state }) => state.name === name);

async function targetOf(run: MirrorRun, read: TableRead, workspace: CopyWorkspace, source: SourceColumn[]): Promise<Target> {
  const copy = copyOf(run, read);
  const wanted = source.map(({ name, type, isList, comment }) => ({ name, type: isList ? `${type}[]` : type, comment }));
  const columns = await run.writer.copyColumns(workspace, copy, wanted);
  const fits = copy && run.writer.isSameLayout({ columns, partitionedBy: [] }, { columns: copy.columns, partitionedBy: [] });
  const table = run.snapshot.tables[read.index]!;
  const advised = source.map((column) => ({ ...column, advice: refusalAdvice(table.name, column) }));
  return { workspace, source: advised, columns, copy: fits ? copy : undefined, nulled: [] };
}

function doneOf(run: MirrorRun, read: TableRead, { columns, source, nulled }: Target, changes: FileChanges): Done {
  const [{ snapshot, program, given, assignment }, copy] = [run, copyOf(run, read)];
  const [{ runId, quotaGroup }, table] = [assignment.job, snapshot.tables[read.index]!];
  const { schema, name, comment, identity, settings, excepted, bytes, key } = table;
  const names = { copy: read.name, source: name };
  const oddColumns = oddColumnsOf(names, source);
  run.notes.push(typeNotes(names, source, copy?.columns ?? []), asWarnings(nulledWarnings(read.name, nulled)));
  const snapshotAtMs = snapshot.takenAtMs;
  const state: CopyChange['state'] = {
    ...{ name: read.name, job: given.job, source: { group: quotaGroup!, connection: program.connection, schema, name } },
    ...{ runId, changedBy: !copy || copy.isEdited || changesRows(changes) ? runId : copy.state.changedBy },
    ...{ identity, settings, excepted, bytes, server: snapshot.server, oldest: snapshot.transactions?.oldest },
    snapshotAtMs,
    ...(oddColumns.length > 0 && { oddColumns }),
  };
  const { addedRows, removedRows } = changes;
  const rows = run.writer.rowsOf(copy?.files ?? []) + addedRows - removedRows;
  return {
    summary: { table: read.name, source: sourceNameOf(table), rows, addedRows, removedRows, whyWhole: read.whyWhole, key, snapshotAtMs },
    change: { ...changes, state, base: copy?.stamp, columns, comment },
  };
}

/** Each table gets its own temporary tables and local files. A failure names the table. */
async function withWorkspace<T>(run: MirrorRun, { index }: TableRead, use: (workspace: CopyWorkspace) => Promise<T>): Promise<T> {
  const { pangu, round, given, snapshot } = run;
  const [connection, directory] = [await run.connect(), await mkdtemp(join(run.workspace.directory, 'table-'))];
  // A container is stopped by killing it.
  const { signal } = new AbortController();
  try {
    const { mayWriteVectors, allowsPortable = false } = given;
    return await use({ connection, directory, pangu, signal, to: round, mayWriteVectors, allowsPortable });
  } catch (error) {
    const subject = sourceNameOf(snapshot.tables[index]!);
    throw error instanceof ConnectionError
      ? new ConnectionError(error.code, `${subject}: ${error.reason}`, { details: error.details })
      : run.writer.asTaskError(error, `${subject}: `);
  } finally {
    connection.closeSync();
    await rm(directory, { recursive: true, force: true });
  }
}
