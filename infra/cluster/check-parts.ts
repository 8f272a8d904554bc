/**
 * Checks at each start that the parts of a cluster (database, Nuwa, Temporal, disks) belong together, by the rules in judge-parts.ts. Each part keeps
 * a storage mark: the storage's id, and a generation that rises over time. The first check runs before anything is started, so that a missing
 * database is not silently replaced by an empty one. The second runs when the parts answer, before any role could change them.
 */

import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import { z } from 'zod';
import { type Database, inTransaction, openDatabase, rows } from '../../services/base/database.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { newId } from '../../services/base/ids.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { readIdentity, readKnownDisks } from '../../services/pangu/chunk/disks/identity.ts';
import { readStorageMark } from '../../services/pangu/chunk/disks/storage-file.ts';
import { type StorageMark, storageMarkSchema } from '../../services/pangu/core/storage-mark.ts';
import {
  confirmedParts,
  confirmPart,
  databaseMark,
  databaseMarkIfAny,
  diskPart,
  raiseGeneration,
} from '../../services/pangu/master/chunks/storage-parts.ts';
import { NUWA_MARK_PATH } from '../../services/pangu/master/control/mark-storage.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { writePrivateFile } from '../directory/private-file.ts';
import { removeTree } from '../directory/remove-tree.ts';
import { ClusterError } from '../errors.ts';
import { finishInterruptedMove } from '../postgres/embedded/data-directory.ts';
import { hasFiles } from './directory-contents.ts';
import { copiedFrom } from './home-file.ts';
import { type FoundDisk, type FoundParts, findPartMismatches, PARTS, type PartMismatch, type PartName } from './judge-parts.ts';
import { mismatchMessage } from './mismatch-message.ts';
import type { ClusterShape } from './options.ts';

const SAMPLE_CHUNKS_MAX = 1_000;

/** The parts that a user has accepted despite a mismatch, with `feitian up --accept` or by restoring a backup. `newStorage`: take a new storage id. */
const acceptedSchema = z.object({ parts: z.array(z.enum(PARTS)), newStorage: z.boolean().default(false) });
type AcceptedParts = z.infer<typeof acceptedSchema>;

/** Makes the next `up` accept parts (by default all) that were replaced on purpose. If all are accepted, the storage gets a new id. */
export function acceptPartsAtNextStart({ acceptFile }: Pick<ClusterLayout, 'acceptFile'>, parts: readonly PartName[] = PARTS): void {
  const accepted: AcceptedParts = { parts: [...parts], newStorage: parts.length === PARTS.length };
  writePrivateFile(acceptFile, `${JSON.stringify(accepted)}\n`);
}

export async function readAcceptedParts(
  { acceptFile }: ClusterLayout,
  { accept: recordAcceptedParts = [] }: ClusterShape,
): Promise<AcceptedParts> {
  const text = await readFile(acceptFile, 'utf8').catch(() => undefined);
  const written = text === undefined ? { parts: [], newStorage: false } : acceptedSchema.parse(JSON.parse(text));
  return { ...written, parts: [...written.parts, ...recordAcceptedParts] };
}

/** The first check. Errors: PartsDiffer, if the disks have chunks but the database or the data of Nuwa is missing. */
export async function checkNothingLost(layout: ClusterLayout, shape: ClusterShape): Promise<void> {
  await finishInterruptedMove(layout.dir);
  const { parts: accepted } = await readAcceptedParts(layout, shape);
  const disks = await findDisks(layout, shape);
  if (!disks.some(({ mark, sample }) => mark || sample.length > 0)) return;
  const mismatches: PartMismatch[] = [];
  const found = 'it is missing, but the disks have chunks';
  const postgres = join(layout.dir, 'postgres');
  const isPostgresLost = !process.env.FEITIAN_DATABASE_URL && !(await hasFiles(postgres));
  if (isPostgresLost) mismatches.push({ part: 'postgres', found });
  const servers = await entriesOf(join(layout.dir, 'nuwa'));
  const files = await Promise.all(servers.map((server) => entriesOf(layout.dataOfNuwa(server))));
  if (files.flat().length === 0) mismatches.push({ part: 'nuwa', found });
  throwUnlessAccepted(mismatches, accepted, layout);
  // A dangling link would prevent a new database from being created.
  if (isPostgresLost) await removeTree(postgres);
}

const entriesOf = (path: string): Promise<string[]> => readdir(path).catch(() => []);

export interface ConnectedParts {
  db: Database;
  nuwa: NuwaClient;
  /** Absent if the cluster uses an external Temporal server, which gets no storage mark. */
  temporal?: { mark: StorageMark | undefined };
}

/** The second check. Errors: PartsDiffer, unless the parts match or were accepted. */
export async function checkParts(layout: ClusterLayout, shape: ClusterShape, { db, nuwa, temporal }: ConnectedParts): Promise<void> {
  const accepted = await readAcceptedParts(layout, shape);
  const disks = await findDisks(layout, shape);
  const found: FoundParts = {
    database: { mark: await databaseMarkIfAny(db), confirmed: await confirmedParts(db), ...(await queryChunkTables(db, disks)) },
    nuwa: await readNuwaMark(nuwa),
    ...(temporal ? { temporal } : {}),
    disks,
  };
  throwUnlessAccepted(findPartMismatches(found), accepted.parts, layout);
  if (copiedFrom(layout) !== undefined) await recordAcceptedParts(db, found, { parts: [...PARTS], newStorage: true });
  else if (accepted.parts.length > 0) await recordAcceptedParts(db, found, accepted);
  // From now on, any existing copy of a part has a lower generation than the database, so restoring that copy is detected.
  await raiseGeneration(db);
  await rm(layout.acceptFile, { force: true });
}

/** Writes the database's storage mark (id and generation) into Temporal, and records in the database that Temporal has it. */
export async function copyMarkToTemporal(url: string, write: (mark: StorageMark) => Promise<void>): Promise<void> {
  const { db, close } = openDatabase(url, { connectionsMax: 1 });
  try {
    const mark = await databaseMark(db);
    await write(mark);
    await confirmPart(db, { name: 'temporal', generation: mark.generation });
  } finally {
    await close();
  }
}

function throwUnlessAccepted(mismatches: readonly PartMismatch[], accepted: readonly PartName[], layout: ClusterLayout): void {
  const refused = mismatches.filter(({ part }) => !accepted.includes(part));
  if (refused.length > 0) throw new ClusterError('PartsDiffer', mismatchMessage(refused, layout), { details: { parts: refused } });
}

/** Finds the disks of all nodes. Read errors are ignored here, because a disk's chunk server reports them. */
export async function findDisks(layout: ClusterLayout, shape: ClusterShape): Promise<FoundDisk[]> {
  const found = new Map<string, FoundDisk>();
  for (const { id: node } of shape.nodes) {
    const dataDir = layout.dataOf('pangu-chunk', node);
    const remembered = await readKnownDisks(dataDir).catch(() => []);
    const named = shape.disks === undefined ? [] : layout.disksOf(node, shape.disks);
    for (const path of new Set([dataDir, ...remembered.map((disk) => disk.path), ...named])) {
      const identity = await readIdentity(path).catch(() => undefined);
      const mark = await readStorageMark(path).catch(() => undefined);
      const sample = mark ? [] : (await readdir(join(path, 'chunks')).catch(() => [])).slice(0, SAMPLE_CHUNKS_MAX);
      if (identity || sample.length > 0) found.set(identity?.id ?? path, { id: identity?.id ?? path, node, path, mark, sample });
    }
  }
  return [...found.values()];
}

async function queryChunkTables(db: Database, disks: readonly FoundDisk[]): Promise<{ hasChunks: boolean; knownOfSamples: number }> {
  const samples = disks.flatMap(({ sample }) => sample);
  const [found] = await rows<{ hasChunks: boolean; known: number }>(
    db,
    sql`
      select exists (select from pangu.replicas) as "hasChunks", (
        select count(*)::int from jsonb_array_elements_text(${JSON.stringify(samples)}::jsonb) as file (chunk)
        where exists (select from pangu.replicas r where r.chunk = file.chunk) or exists (select from pangu.garbage g where g.chunk = file.chunk)
      ) as known`,
  );
  return { hasChunks: found!.hasChunks, knownOfSamples: found!.known };
}

async function readNuwaMark(nuwa: NuwaClient): Promise<StorageMark | undefined> {
  const node = await nuwa.get(NUWA_MARK_PATH).catch(ignoreCodes('NoNode'));
  return node && storageMarkSchema.parse(JSON.parse(Buffer.from(node.value).toString()));
}

/** Records in the database which parts must get a new storage mark, whatever their current one. The leading Pangu master then writes it. */
async function recordAcceptedParts(
  db: Database,
  { database, nuwa, temporal, disks }: FoundParts,
  { parts, newStorage }: AcceptedParts,
): Promise<void> {
  const marks = [database.mark, nuwa, temporal?.mark, ...disks.map(({ mark }) => mark)].filter((mark) => mark !== undefined);
  const generation = Math.max(0, ...marks.map((mark) => mark.generation)) + 1;
  await inTransaction(db, async (tx) => {
    if (parts.includes('postgres')) {
      const id = newStorage
        ? newId('storage')
        : (marks.find((mark) => mark.id !== database.mark?.id)?.id ?? database.mark?.id ?? newId('storage'));
      await tx.execute(sql`
        insert into pangu.parts (name, storage, generation) values ('database', ${id}, ${generation})
        on conflict (name) do update set storage = excluded.storage, generation = excluded.generation, at = now()`);
    }
    // Pangu queues replicas for deletion in the table `garbage`, and an accepted part may not match that queue. So replicas of known chunks become
    // `spare`: they are deleted only after another replica was verified. The others leave the queue, so they are left alone or quarantined as
    // unknown.
    if (parts.includes('postgres') || parts.includes('disks')) {
      await tx.execute(sql`delete from pangu.garbage g where not exists (select from pangu.chunks c where c.id = g.chunk)`);
      await tx.execute(sql`update pangu.garbage set spare = true`);
    }
    if (parts.includes('disks')) await tx.execute(sql`delete from pangu.parts where name like ${diskPart('%')}`);
    const claimed = [
      ...(['nuwa', 'temporal'] as const).filter((part) => parts.includes(part)),
      ...(parts.includes('disks') ? disks.filter(({ mark }) => mark).map(({ id }) => diskPart(id)) : []),
    ];
    for (const name of claimed)
      await tx.execute(sql`
        insert into pangu.parts (name, generation, claimed) values (${name}, 0, true)
        on conflict (name) do update set generation = 0, claimed = true`);
  });
}
