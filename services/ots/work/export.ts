/**
 * Exports a table to OSS in steps, which all read the same Postgres snapshot. Each step continues after the last exported key (`after`) and stages a
 * file in a private Pangu directory; the last step publishes all files as objects in one transaction. If the snapshot is lost, the files are dropped
 * and the export restarts with a new snapshot, which is later than the request (`isLate`).
 */
import { hash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import type { Queryable } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { StepPacer } from '../../base/pace.ts';
import { type DataFile, directoryOf, type ExportState, exportMessage, manifestsOf, type StagedFile } from '../core/copies/export.ts';
import type { Frontend } from '../frontend.ts';
import { ossClientOf } from '../objects.ts';
import { advanceTask, TaskConflict } from '../store/advance-task.ts';
import { FULL_RANGE, type Range, rangeAfter } from '../store/keys.ts';
import { readRange } from '../store/read.ts';
import { inSnapshot, SnapshotLost } from '../store/snapshots.ts';
import { findTask, type Task, updateTask } from '../store/tasks.ts';
import { copyStep } from './copy-step.ts';
import { holdExportSnapshot } from './export-snapshot.ts';
import type { Work } from './work.ts';

type Export = Task<ExportState>;

/** Bounds of a file's uncompressed size. A smaller file is merged with the next step's items, to avoid tiny files. The maximum limits memory. */
const [FILE_BYTES_MIN, FILE_BYTES_MAX] = [2 ** 20, 32 * 2 ** 20];
const PUBLISH_MS = 600_000;

export const stagingDirectoryOf = (id: string): string => `/.ots/exports/${id}`;

const remove = async (frontend: Frontend, path: string): Promise<void> =>
  (await frontend.pangu()).rm(path, { recursive: true, force: true, skipTrash: true });

export const exportTable: Work = {
  step: copyStep<ExportState>('export', {
    async advance(frontend, task, pace) {
      if (task.state.manifests) return publish(frontend, task);
      if (!task.state.snapshot) return restartExport(frontend, task);
      return addFile(frontend, task, pace).catch((error) => {
        if (error instanceof SnapshotLost || hasCode(error, 'ENOENT')) return restartExport(frontend, task);
        throw error;
      });
    },
    async conclude(frontend, task) {
      await remove(frontend, stagingDirectoryOf(task.id));
      return task.failure ?? exportMessage(task);
    },
  }),
  async abandon(frontend, { task: id, reason, isCancelled }) {
    const task = await findTask<ExportState>(frontend.store.db, 'export', id);
    if (!task) return;
    const failure = isCancelled ? 'the export was cancelled' : reason;
    await updateTask(frontend.store.db, id, { state: { ...task.state, files: [], isCancelled }, failure });
    await remove(frontend, stagingDirectoryOf(id));
  },
};

async function restartExport(frontend: Frontend, task: Export): Promise<string | undefined> {
  const empty = { ...task.state, files: [], after: undefined, items: 0, bytes: 0, isLate: true };
  if (
    !(await holdExportSnapshot(frontend, task.id, task.state.table, (snapshot) =>
      advanceTask(frontend.store.db, task, { ...empty, snapshot }),
    ))
  )
    return 'waiting for other exports to end';
  for (const { from } of task.state.files) await remove(frontend, from);
  return undefined;
}

async function addFile(frontend: Frontend, task: Export, pace: StepPacer): Promise<undefined> {
  const pangu = await frontend.pangu();
  const { state } = task;
  const { parts, items, bytes, after, isLast } = await inSnapshot(frontend.store.db, state.snapshot!, (tx) => readSome(tx, state, pace));
  const written: string[] = [];
  const stage = async (name: string, content: Buffer | string): Promise<StagedFile> => {
    const from = `${stagingDirectoryOf(task.id)}/${newId()}`;
    await pangu.writeFile(from, content, { parents: true });
    written.push(from);
    return { from, name };
  };
  const undersized = state.files.slice(-1).find(({ textBytes }) => textBytes < FILE_BYTES_MIN);
  const text = Buffer.concat(undersized ? [await promisify(gunzip)(await pangu.readFile(undersized.from)), ...parts] : parts);
  const compressed = await promisify(gzip)(text);
  const kept = state.files.filter((each) => each !== undersized);
  const file: DataFile = {
    ...(await stage(`data/${String(kept.length).padStart(6, '0')}.json.gz`, compressed)),
    items: items + (undersized?.items ?? 0),
    textBytes: text.length,
    md5: hash('md5', compressed, 'base64'),
  };
  let next: ExportState = { ...state, files: [...kept, file], after, items: state.items + items, bytes: state.bytes + bytes };
  if (isLast) {
    const texts = Object.entries(manifestsOf({ ...task, state: next }, frontend.nowMs()));
    next = { ...next, manifests: await Promise.all(texts.map(([name, content]) => stage(name, content))) };
  }
  await advanceTask(frontend.store.db, task, next).catch(async (error) => {
    // Only a conflict proves that the update was not committed. After any other error the files must stay.
    if (error instanceof TaskConflict) for (const path of written) await remove(frontend, path);
    throw error;
  });
  if (undersized) await remove(frontend, undersized.from);
}

async function readSome(tx: Queryable, { table, after: start }: ExportState, pace: StepPacer) {
  const parts: Buffer[] = [];
  let [after, textBytes] = [start, 0];
  let range: Range | undefined = after === undefined ? FULL_RANGE : rangeAfter(FULL_RANGE, after);
  do {
    const { found, rest } = await readRange(tx, { tableId: table.id, range, limit: pace.atOnce(1_000) });
    parts.push(Buffer.from(found.map(({ item }) => `${JSON.stringify({ Item: item })}\n`).join('')));
    textBytes += parts.at(-1)!.length;
    after = found.at(-1)?.key ?? after;
    range = rest;
    await pace.record(
      found.length,
      found.reduce((sum, each) => sum + each.bytes, 0),
    );
  } while (range && pace.hasTime && textBytes < FILE_BYTES_MAX);
  return { parts, items: pace.objects, bytes: pace.bytes, after, isLast: range === undefined };
}

async function publish(frontend: Frontend, task: Export): Promise<undefined> {
  const { bucket, files, manifests } = task.state;
  const all = [...files, ...manifests!].map(({ from, name }) => ({ from, name }));
  const publication = { id: `ots-export-${task.id}`, bucket, prefix: directoryOf(task), overwrite: false, files: all };
  await ossClientOf(frontend).publish(publication, { timeoutMs: PUBLISH_MS });
  await advanceTask(frontend.store.db, task, { ...task.state, files: [] }, {});
}
