import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { dumpDatabase } from '../../../infra/backup/dump-database.ts';
import { loadDatabase } from '../../../infra/backup/load-database.ts';
import { DirectoryStore } from '../../../services/backup/client.ts';
import { type OpenDatabase, openDatabase, rows } from '../../../services/base/database.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { closeNodeStores, openNodeStores } from '../../../services/pangu/chunk/restore/node-stores.ts';
import { type PutChunksOptions, type PutOutcome, restoreChunks } from '../../../services/pangu/chunk/restore/restore-chunks.ts';
import { CHUNKS_TO_SAVE, type ChunkToSave, fsck, type StoredChunk, saveChunks } from '../../../services/pangu/client.ts';
import { BLOCK_BYTES, type PanguClient, type PanguFile } from '../../../services/pangu/contract.ts';
import { TABLE_OFFSET } from '../../../services/pangu/core/chunk-format.ts';
import { decodeOrigin } from '../../../services/pangu/core/chunk-origin.ts';
import { FIRST_VERSION } from '../../../services/pangu/core/random-format.ts';
import { crc } from '../../../services/pangu/crc.ts';
import { adaptRestoredPanguTables } from '../../../services/pangu/master/restore/adapt-restored-tables.ts';
import { locateChunksToRestore } from '../../../services/pangu/master/restore/chunks-to-restore.ts';
import { masterService } from '../../../services/pangu/master-contract.ts';
import { MemoryObjects } from '../../helpers/memory-objects.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';

const NODES = ['n1', 'n2', 'n3', 'n4'];

let directory: string;
let original: PanguCluster;
let restored: PanguCluster;
let postgres: TestPostgres;
let database: OpenDatabase;
const objects = new MemoryObjects();
const stored: StoredChunk[] = [];
/** What was there before the snapshot. */
const closed = new Map<string, Buffer>();
const open = new Map<string, Buffer>();
const records: { offset: number; record: Buffer }[] = [];
const outcomes: PutOutcome[][] = [];

/** Bytes that differ from block to block. */
const bytesOf = (length: number, seed: number): Buffer =>
  Buffer.from(Uint32Array.from({ length: Math.ceil(length / 4) }, (_, i) => i * 2654435761 + seed).buffer).subarray(0, length);

async function put(options: Partial<PutChunksOptions> = {}, until = Number.POSITIVE_INFINITY): Promise<PutOutcome[]> {
  const found: PutOutcome[] = [];
  const nodes = NODES.map((node) => ({ node, dataDir: join(directory, node) }));
  for await (const outcome of restoreChunks({
    cluster: 'test',
    nodes,
    store: objects,
    chunks: locateChunksToRestore(database.db, stored),
    ...options,
  })) {
    found.push(outcome);
    if (found.length === until) break;
  }
  return found;
}

/** Files of all kinds, closed and open, in a cluster that goes on while it is copied. */
async function fill(pangu: PanguClient): Promise<PanguFile[]> {
  await pangu.mkdir('/d');
  for (const [i, length] of [0, 1, 4_096, BLOCK_BYTES, 5 * BLOCK_BYTES + 77].entries()) {
    closed.set(`/d/append-${i}`, bytesOf(length, i));
    await pangu.writeFile(`/d/append-${i}`, bytesOf(length, i), { chunkBytes: 2 * BLOCK_BYTES });
  }
  const random = await pangu.open('/d/random', 'wx', { kind: 'random', chunkBytes: 2 * BLOCK_BYTES });
  await random.pwrite(5 * BLOCK_BYTES + 5, bytesOf(3 * BLOCK_BYTES, 9));
  await random.pwrite(100, Buffer.from('the beginning'));
  await random.truncate(7 * BLOCK_BYTES + 1);
  await random.close();
  closed.set('/d/random', await pangu.readFile('/d/random'));

  const writers = [
    await pangu.open('/d/open', 'wx', { chunkBytes: 2 * BLOCK_BYTES }),
    await pangu.open('/d/append-4', 'a'),
    await pangu.open('/d/open-random', 'wx', { kind: 'random', chunkBytes: 2 * BLOCK_BYTES }),
    await pangu.open('/d/hidden', 'w'),
  ];
  closed.delete('/d/append-4');
  for (const [i, file] of writers.entries()) {
    await file.write(bytesOf(3 * BLOCK_BYTES + i, 20 + i));
    await file.sync();
  }
  for (const path of ['/d/open', '/d/append-4', '/d/open-random']) open.set(path, await pangu.readFile(path));
  return writers;
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-put-chunks-'));
  [original, postgres] = await Promise.all([startPanguCluster(), withPostgres()]);
  const { pangu, cluster } = original;
  const writers = await fill(pangu);
  const log = await pangu.openLog('/d/log', { chunkBytes: 2 * BLOCK_BYTES });
  const append = async (n: number): Promise<{ offset: number; record: Buffer }> => {
    const record = bytesOf(5_000, 1_000 + n);
    return { record, ...(await log.append(record)) };
  };
  for (let n = 0; n < 60; n++) records.push(await append(n));

  const master = cluster.kuafu.service(masterService, 'nuwa://test/pangu-master/');
  await master.holdDeletions({ holder: 'test', forMs: 600_000 });
  const store = new DirectoryStore(join(directory, 'dump'));
  const dump = await dumpDatabase(original.databaseUrl, store, 'sql/');
  await loadDatabase(postgres.url, store, dump);
  database = openDatabase(postgres.url, { connectionsMax: 4 });
  const chunks = await rows<ChunkToSave>(database.db, sql.raw(CHUNKS_TO_SAVE));

  // Everything is changed while the copy runs.
  const changes = (async () => {
    for (const path of closed.keys()) await pangu.unlink(path, { skipTrash: true });
    for (const path of closed.keys()) await pangu.writeFile(path, 'something else');
    for (let n = 60; n < 90; n++) await append(n);
    for (const file of writers.slice(0, 2)) await file.write(bytesOf(2 * BLOCK_BYTES, 99));
    for (const file of writers) await file.close();
    await log.close();
  })();
  for await (const saved of saveChunks({ kuafu: cluster.kuafu, cluster: 'test', chunks, store: objects })) {
    if (saved.outcome === 'failed') throw new Error(saved.reason);
    stored.push(saved.stored);
  }
  await changes;

  await adaptRestoredPanguTables(database.db, stored);
  outcomes.push(await put({}, 5), await put(), await put());
  const nodes = NODES.map((id, i) => ({ id, rack: i < 2 ? 'r1' : 'r2', dataDir: join(directory, id) }));
  restored = await startPanguCluster({ databaseUrl: postgres.url, nodes, control: { watchMs: 20, repairMs: 100, markMs: 50 } });
}, 120_000);
afterAll(async () => {
  await Promise.all([restored?.stop(), original?.stop(), database?.close()]);
  await postgres?.stop();
  await rm(directory, { recursive: true, force: true });
});

describe('chunks that were put back', () => {
  it('give all files that were closed at the snapshot, and nothing that came later', async () => {
    for (const [path, bytes] of closed) expect((await restored.pangu.readFile(path)).equals(bytes), path).toBe(true);
    const names = await restored.pangu.glob('/d/*');
    expect(names.map(({ path }) => path)).toEqual([...closed.keys(), ...open.keys(), '/d/log'].sort());
    expect(new Set(names.map(({ state }) => state))).toEqual(new Set(['closed']));
  });

  it('end open files at what was promised', async () => {
    for (const path of ['/d/open', '/d/append-4']) expect((await restored.pangu.readFile(path)).equals(open.get(path)!), path).toBe(true);
    const random = await restored.pangu.readFile('/d/open-random');
    expect(random.equals(open.get('/d/open-random')!)).toBe(true);
  });

  it('give whole records of a log, those that were acknowledged before the snapshot among them', async () => {
    const log = await restored.pangu.readFile('/d/log');
    for (const { offset, record } of records) expect(log.subarray(offset, offset + record.length).equals(record)).toBe(true);
    expect(log.length % 5_000).toBe(0);
  });

  it('are all that a cluster wants: it finds nothing wrong, and files can be written on', async () => {
    const report = await fsck(restored.cluster.kuafu, 'test', { verify: true });
    expect(report).toMatchObject({ clean: true, problems: [] });
    const file = await restored.pangu.open('/d/open', 'a');
    await file.write(Buffer.from('more'));
    await file.close();
    expect((await restored.pangu.readFile('/d/open')).toString('latin1').endsWith('more')).toBe(true);
    const random = await restored.pangu.open('/d/random', 'r+');
    await random.pwrite(0, Buffer.from('again'));
    await random.close();
    const log = await restored.pangu.openLog('/d/log');
    const { size } = await restored.pangu.stat('/d/log');
    expect(await log.append('record')).toEqual({ offset: size });
    await log.close();
  });

  it('say which file they are of, as new ones do', async () => {
    const [first] = await restored.pangu.locate('/d/append-3');
    const page = (await readFile((await restored.chunkFile(first!.nodes[0]!, first!.chunk))!)).subarray(0, TABLE_OFFSET);
    expect(decodeOrigin(page, crc)).toMatchObject({ path: '/d/append-3', kind: 'append', index: 0, offset: 0 });
  });

  it('are written once, also when it was begun before', () => {
    const [first, second, third] = outcomes.map((run) => run.map(({ outcome }) => outcome));
    expect(first).toEqual(Array(5).fill('written'));
    expect(second!.filter((outcome) => outcome === 'there').length).toBeGreaterThanOrEqual(5);
    expect(new Set(third)).toEqual(new Set(['there']));
    expect(third).toHaveLength(stored.length);
  });
});

describe('a chunk server that is down', () => {
  const here = () => ({
    nodes: [{ node: 'n1', dataDir: join(directory, 'other') }],
    chunks: stored.map((each) => ({ stored: each, nodes: ['n1'] })),
  });

  it('gets all but what is damaged in the backup', async () => {
    const damaged = stored.find(({ kind, length }) => kind === 'append' && length > BLOCK_BYTES)!;
    const object = Buffer.from(objects.objects.get(damaged.object)!);
    objects.objects.get(damaged.object)![1000]! ^= 1;
    const found = await put(here());
    expect(found).toHaveLength(stored.length);
    expect(found.filter(({ outcome }) => outcome !== 'written')).toEqual([
      { outcome: 'failed', chunk: damaged.chunk, reason: expect.stringContaining('do not match their checksum') },
    ]);
    objects.objects.set(damaged.object, object);
    expect((await put(here())).filter(({ outcome }) => outcome !== 'there')).toEqual([{ outcome: 'written', chunk: damaged.chunk }]);
  });

  it('gets again what was cut off in the middle', async () => {
    const half = (wanted: string) => stored.find(({ kind, length }) => kind === wanted && length > BLOCK_BYTES)!;
    const [sealed, random] = [half('append'), half('random')];
    const stores = await openNodeStores({ ...here().nodes[0]!, cluster: 'test', log: silentLogger });
    await stores.chunks.delete(sealed.chunk);
    await stores.chunks.useForCopy(sealed.chunk, sealed.capacityBytes, (file) =>
      file.append(0, Buffer.from('half'), [crc(Buffer.from('half'))], 'sync', true),
    );
    await stores.random.write(random.chunk, { version: FIRST_VERSION, offset: 0, bytes: Buffer.from('half'), durable: true });
    await closeNodeStores(stores);
    const written = (await put(here())).filter(({ outcome }) => outcome !== 'there');
    expect(new Set(written)).toEqual(new Set([sealed, random].map(({ chunk }) => ({ outcome: 'written', chunk }))));
    expect(new Set((await put(here())).map(({ outcome }) => outcome))).toEqual(new Set(['there']));
  });
});
