import { createHash } from 'node:crypto';
import type { NuwaEvent } from '../contract.ts';
import type { SnapshotMetadata } from '../core/raft/types.ts';
import { type NodeRow, nodeRows, type SessionRow, SnapshotRestorer, sessionRows } from '../core/tree/snapshot.ts';
import { decode, encode } from './codec.ts';
import { type FileSystem, nodeFiles } from './file-system.ts';
import { writeAtomically } from './files.ts';
import { SALT_BYTES } from './frame.ts';
import { FrameFileReader, FrameFileWriter } from './frame-file.ts';
import type { LoadedSnapshot } from './port.ts';
import { NodeRowsWriter, readNodeRows } from './snapshot-rows.ts';

/**
 * The format of a snapshot file: a head with its log position and row counts; sessions; nodes; the latest events, so that watchers can continue; and
 * an end marker with the number of frames. The first byte of each frame says what it contains. Nodes have their own format (snapshot-rows.ts), the
 * rest is MessagePack. Neither writer nor reader has all rows in memory at once, and the event loop is free between frames.
 * Equal states with equal events produce identical files, because the salt of the checksums is derived from the head. So snapshots of the same index
 * from two servers can be compared with `cmp`; only the oldest of their events may differ.
 */
const SNAPSHOT_KIND = 'NUWASNP2';
/** Approximate size of a frame: 2 ms of work, so that a server can keep answering while it loads a snapshot from another one. */
const FRAME_BYTES = 256 * 1024;

const HEAD = 1;
const SESSIONS = 2;
const NODES = 3;
const EVENTS = 4;
const END = 5;

export interface SnapshotHead {
  mark: SnapshotMetadata;
  revision: number;
  /** The group was restored from a backup, and has not yet skipped ahead to unused revisions. */
  restored?: true;
  sessions: number;
  nodes: number;
  events: number;
}

export async function writeSnapshot(
  dir: string,
  name: string,
  { mark, state, events }: LoadedSnapshot,
  files: FileSystem = nodeFiles,
): Promise<void> {
  const { revision, restored, sessions, nodes } = state;
  const counts = { sessions: sessions.size, nodes: nodes + 1, events: events.length };
  const head: SnapshotHead = { mark, revision, ...(restored ? { restored } : {}), ...counts };
  await writeFrames(files, dir, name, head, function* () {
    for (const rows of splitIntoFrames(sessionRows(state), sessionBytes)) yield taggedPayload(SESSIONS, encode(rows));
    const writer = new NodeRowsWriter();
    for (const row of nodeRows(state)) {
      writer.add(row);
      if (writer.bytes >= FRAME_BYTES) yield taggedPayload(NODES, writer.take());
    }
    if (writer.rows > 0) yield taggedPayload(NODES, writer.take());
    for (const part of splitIntoFrames(events, eventBytes)) yield taggedPayload(EVENTS, encode(part));
  });
}

/** Loads a snapshot file. Throws LogDamage at the first problem, like the other functions here. */
export async function loadSnapshot(path: string, files: FileSystem = nodeFiles): Promise<LoadedSnapshot> {
  let restorer!: SnapshotRestorer;
  const events: NuwaEvent[] = [];
  const { mark } = await readRows(files, path, {
    head: (head) => {
      restorer = new SnapshotRestorer({ index: head.mark.index, revision: head.revision, restored: head.restored });
    },
    session: (row) => restorer.addSession(row),
    node: (row) => restorer.addNode(row),
    event: (event) => events.push(event),
  });
  return { mark, state: restorer.finish(), events };
}

/** Reads only the head of a snapshot, and returns its `mark`: the index, term and group configuration of its last log entry. */
export async function readSnapshotMetadata(path: string, files: FileSystem = nodeFiles): Promise<SnapshotMetadata> {
  const reader = await FrameFileReader.open(files, path, SNAPSHOT_KIND);
  try {
    return (await readHead(reader)).mark;
  } finally {
    await reader.close();
  }
}

/** Checks the whole file, without loading its rows. */
export async function checkSnapshot(path: string, files: FileSystem = nodeFiles): Promise<SnapshotHead & { bytes: number }> {
  return await readRows(files, path, {});
}

async function writeFrames(
  files: FileSystem,
  dir: string,
  name: string,
  head: SnapshotHead,
  frames: () => Iterable<Uint8Array>,
): Promise<void> {
  const headFrame = taggedPayload(HEAD, encode(head));
  const salt = createHash('sha256').update(headFrame).digest().subarray(0, SALT_BYTES);
  await writeAtomically(
    dir,
    name,
    async (file) => {
      const writer = await FrameFileWriter.begin(file, SNAPSHOT_KIND, salt);
      await writer.write(headFrame);
      let count = 1;
      for (const each of frames()) {
        await writer.write(each);
        count++;
      }
      await writer.write(taggedPayload(END, encode(count)));
    },
    files,
  );
}

interface RowHandlers {
  head?: (head: SnapshotHead) => void;
  session?: (row: SessionRow) => void;
  node?: (row: NodeRow) => void;
  event?: (event: NuwaEvent) => void;
}

/** Passes on all rows in order, and checks that the file is complete and intact. */
async function readRows(files: FileSystem, path: string, handlers: RowHandlers): Promise<SnapshotHead & { bytes: number }> {
  const reader = await FrameFileReader.open(files, path, SNAPSHOT_KIND);
  try {
    const head = await readHead(reader);
    const ids = new Set<string>();
    let nodes = 0;
    let events = 0;
    handlers.head?.(head);
    for (let frames = 1; ; frames++) {
      const { offset } = reader;
      const payload = await reader.next();
      if (!payload) throw reader.damage('it ends too early');
      if (payload[0] === END) {
        if (decode(payload.subarray(1)) !== frames)
          throw reader.damage(`the number of frames at its end does not match the ${frames} frames before it`, offset);
        break;
      }
      try {
        if (payload[0] === NODES) nodes += readNodeRows(payload.subarray(1), handlers.node ?? ignore);
        else if (payload[0] === SESSIONS) {
          for (const row of decode(payload.subarray(1)) as SessionRow[]) {
            ids.add(row[0]);
            handlers.session?.(row);
          }
        } else if (payload[0] === EVENTS) {
          for (const event of decode(payload.subarray(1)) as NuwaEvent[]) {
            events++;
            handlers.event?.(event);
          }
        } else throw new Error(`a frame of unknown kind ${payload[0]}`);
      } catch (error) {
        throw reader.damage(`its rows are inconsistent (${(error as Error).message})`, offset);
      }
    }
    if (reader.offset !== reader.fileBytes) throw reader.damage('there is data after its end');
    const found = `${ids.size} sessions, ${nodes} nodes, ${events} events`;
    const declared = `${head.sessions} sessions, ${head.nodes} nodes, ${head.events} events`;
    if (found !== declared) throw reader.damage(`according to its head it has ${declared}, but it has ${found}, up to its end`);
    return { ...head, bytes: reader.fileBytes };
  } finally {
    await reader.close();
  }
}

async function readHead(reader: FrameFileReader): Promise<SnapshotHead> {
  const { offset } = reader;
  const payload = await reader.next();
  if (payload?.[0] !== HEAD) throw reader.damage('it does not start with the head of a snapshot', offset);
  return decode(payload.subarray(1)) as SnapshotHead;
}

const ignore = (): void => {};

function taggedPayload(kind: number, body: Uint8Array): Uint8Array {
  const payload = Buffer.allocUnsafe(1 + body.length);
  payload[0] = kind;
  payload.set(body, 1);
  return payload;
}

function sessionBytes([, , , , replies]: SessionRow): number {
  let bytes = 100;
  for (const [, reply] of replies) bytes += 100 + (reply.kind === 'done' ? (reply.results?.length ?? 0) * 200 : reply.reason.length);
  return bytes;
}

function eventBytes({ path, value }: NuwaEvent): number {
  return path.length + (value?.length ?? 0) + 50;
}

function* splitIntoFrames<Row>(rows: Iterable<Row>, bytesOf: (row: Row) => number): Generator<Row[]> {
  let portion: Row[] = [];
  let bytes = 0;
  for (const row of rows) {
    portion.push(row);
    bytes += bytesOf(row);
    if (bytes < FRAME_BYTES) continue;
    yield portion;
    portion = [];
    bytes = 0;
  }
  if (portion.length > 0) yield portion;
}
