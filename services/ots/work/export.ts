/**
 * Exports a snapshot of a table. Each step adds a file to a private directory in Pangu, and the last step publishes all files as objects in one
 * transaction. If the snapshot is lost, the files are dropped and the export restarts with a new one.
 */
import { hash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import type { Queryable } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { Pace } from '../../base/pace.ts';
import { type DataFile, directoryOf, type ExportState, exportMessage, manifestsOf, type Staged } from '../core/copies/export.ts';
import type { Front } from '../front.ts';
import { objectsOf } from '../objects.ts';
import { advanceTask, Overtaken } from '../store/advance-task.ts';
import { type Range, rangeAfter, WHOLE } from '../store/keys.ts';
import { readRange } from '../store/read.ts';
import { inSnapshot, SnapshotLost } from '../store/snapshots.ts';
import { findTask, type Task, updateTask } from '../store/tasks.ts';
import { copyStep } from './copy-step.ts';
import { holdMoment } from './hold-moment.ts';
import type { Work } from './work.ts';

type Export = Task<ExportState>;

/** Uncompressed file size. A smaller file is rewritten with the next items, so a low rate adds no files. The maximum bounds the memory. */
const [FILE_BYTES_MIN, FILE_BYTES_MAX] = [2 ** 20, 32 * 2 ** 20];
const PUBLISH_MS = 600_000;

export const stagingOf = (id: string): string => `/.ots/exports/${id}`;

const remove = async (front: Front, path: string): Promise<void> =>
  (await front.pangu()).rm(path, { recursive: true, force: true, skipTrash: true });

export const exportTable: Work = {
  step: copyStep<ExportState>('export', {
    async advance(front, task, pace) {
      if (task.state.manifests) return publish(front, task);
      if (!task.state.snapshot) return beginAgain(front, task);
      return addFile(front, task, pace).catch((error) => {
        if (error instanceof SnapshotLost || hasCode(error, 'ENOENT')) return beginAgain(front, task);
        throw error;
      });
    },
    async conclude(front, task) {
      await remove(front, stagingOf(task.id));
      return task.failure ?? exportMessage(task);
    },
  }),
  async abandon(front, { task: id, reason, isCancelled }) {
    const task = await findTask<ExportState>(front.store.db, 'export', id);
    if (!task) return;
    const failure = isCancelled ? 'the export was cancelled' : reason;
    await updateTask(front.store.db, id, { state: { ...task.state, files: [], isCancelled }, failure });
    await remove(front, stagingOf(id));
  },
};

async function beginAgain(front: Front, task: Export): Promise<string | undefined> {
  const empty = { ...task.state, files: [], after: undefined, items: 0, bytes: 0, isLate: true };
  if (!(await holdMoment(front, task.id, task.state.table, (snapshot) => advanceTask(front.store.db, task, { ...empty, snapshot }))))
    return 'waiting for other exports to end';
  for (const { from } of task.state.files) await remove(front, from);
  return undefined;
}

async function addFile(front: Front, task: Export, pace: Pace): Promise<undefined> {
  const pangu = await front.pangu();
  const { state } = task;
  const { parts, items, bytes, after, isLast } = await inSnapshot(front.store.db, state.snapshot!, (tx) => readSome(tx, state, pace));
  const written: string[] = [];
  const stage = async (name: string, content: Buffer | string): Promise<Staged> => {
    const from = `${stagingOf(task.id)}/${newId()}`;
    await pangu.writeFile(from, content, { parents: true });
    written.push(from);
    return { from, name };
  };
  const small = state.files.slice(-1).find(({ textBytes }) => textBytes < FILE_BYTES_MIN);
  const text = Buffer.concat(small ? [await promisify(gunzip)(await pangu.readFile(small.from)), ...parts] : parts);
  const packed = await promisify(gzip)(text);
  const kept = state.files.filter((each) => each !== small);
  const file: DataFile = {
    ...(await stage(`data/${String(kept.length).padStart(6, '0')}.json.gz`, packed)),
    items: items + (small?.items ?? 0),
    textBytes: text.length,
    md5: hash('md5', packed, 'base64'),
  };
  let next: ExportState = { ...state, files: [...kept, file], after, items: state.items + items, bytes: state.bytes + bytes };
  if (isLast) {
    const texts = Object.entries(manifestsOf({ ...task, state: next }, front.nowMs()));
    next = { ...next, manifests: await Promise.all(texts.map(([name, content]) => stage(name, content))) };
  }
  await advanceTask(front.store.db, task, next).catch(async (error) => {
    // After any other error, the update may have been committed, so the files must stay.
    if (error instanceof Overtaken) for (const path of written) await remove(front, path);
    throw error;
  });
  if (small) await remove(front, small.from);
}

async function readSome(tx: Queryable, { table, after: start }: ExportState, pace: Pace) {
  const parts: Buffer[] = [];
  let [after, textBytes] = [start, 0];
  let range: Range | undefined = after === undefined ? WHOLE : rangeAfter(WHOLE, after);
  do {
    const { found, rest } = await readRange(tx, { tableId: table.id, range, most: pace.atOnce(1_000) });
    parts.push(Buffer.from(found.map(({ item }) => `${JSON.stringify({ Item: item })}\n`).join('')));
    textBytes += parts.at(-1)!.length;
    after = found.at(-1)?.key ?? after;
    range = rest;
    await pace.did(
      found.length,
      found.reduce((sum, each) => sum + each.bytes, 0),
    );
  } while (range && pace.hasTime && textBytes < FILE_BYTES_MAX);
  return { parts, items: pace.objects, bytes: pace.bytes, after, isLast: range === undefined };
}

async function publish(front: Front, task: Export): Promise<undefined> {
  const { bucket, files, manifests } = task.state;
  const all = [...files, ...manifests!].map(({ from, name }) => ({ from, name }));
  const publication = { id: `ots-export-${task.id}`, bucket, prefix: directoryOf(task), overwrite: false, files: all };
  await objectsOf(front).publish(publication, { timeoutMs: PUBLISH_MS });
  await advanceTask(front.store.db, task, { ...task.state, files: [] }, {});
}
