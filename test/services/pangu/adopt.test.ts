import { randomBytes } from 'node:crypto';
import { open, rm } from 'node:fs/promises';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { chunkServerService } from '../../../services/pangu/chunk-contract.ts';
import { type AdoptOutcome, adoptLostFile, findLostFiles, type Skipped } from '../../../services/pangu/client/adopt.ts';
import type { ChunkLocation } from '../../../services/pangu/contract.ts';
import type { StrayFile } from '../../../services/pangu/core/adoption.ts';
import { TABLE_OFFSET } from '../../../services/pangu/core/chunk-format.ts';
import { ORIGIN_OFFSET } from '../../../services/pangu/core/chunk-origin.ts';
import { damageReplica } from '../../helpers/damage-replica.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';

const CHUNK_BYTES = 128 * 1024;
const SMALL_CHUNKS = { chunkBytes: CHUNK_BYTES, parents: true };

let cluster: PanguCluster;
let sql: postgres.Sql;

beforeAll(async () => {
  cluster = await startPanguCluster();
  sql = postgres(cluster.databaseUrl, { max: 2, onnotice: () => {} });
}, 60_000);
afterAll(async () => {
  await sql?.end();
  await cluster?.stop();
});

/** As if the tables were from before these files. */
async function forget(...paths: string[]): Promise<void> {
  for (const path of paths) {
    const [file] = await sql`select id from pangu.inodes where parent is not null and type = 'file' and pangu.path_of(id) = ${path}`;
    await sql`delete from pangu.replicas where chunk in (select id from pangu.chunks where file = ${file!.id})`;
    await sql`delete from pangu.chunks where file = ${file!.id}`;
    await sql`delete from pangu.inodes where id = ${file!.id}`;
  }
}

async function findLost(skipped: Skipped[] = []): Promise<StrayFile[]> {
  const found: StrayFile[] = [];
  const options = { onSkipped: (each: Skipped) => void skipped.push(each) };
  for await (const file of findLostFiles(cluster.cluster.kuafu, 'test', options)) found.push(file);
  return found;
}

const adopt = (file: StrayFile, options: { into?: string; partial?: boolean } = {}): Promise<AdoptOutcome> =>
  adoptLostFile(cluster.cluster.kuafu, 'test', file, { into: '/recovered', ...options });

async function adoptAll(): Promise<(string | undefined)[]> {
  const paths: (string | undefined)[] = [];
  for (const file of await findLost()) paths.push((await adopt(file)).path);
  return paths;
}

async function onlyChunk(path: string): Promise<ChunkLocation> {
  const chunks = await cluster.pangu.locate(path);
  expect(chunks).toHaveLength(1);
  return chunks[0]!;
}

const expectBytes = async (path: string, bytes: Uint8Array): Promise<void> =>
  expect((await cluster.pangu.readFile(path)).equals(bytes)).toBe(true);

describe('files that no row names', () => {
  it('come back under their old paths with all their bytes, and once', async () => {
    const { pangu } = cluster;
    const files = new Map(
      ['/plain', '/目录/中文 文件.txt', '/a/name\nof two lines'].map((path, i) => [path, randomBytes(i * 2 * CHUNK_BYTES + 5_000)]),
    );
    for (const [path, bytes] of files) await pangu.writeFile(path, bytes, SMALL_CHUNKS);
    await pangu.writeFile('/kept', 'kept');
    await pangu.writeFile('/empty', '');
    await forget(...files.keys(), '/empty');

    const found = await findLost();
    // Nothing is on any disk of a file without a byte.
    expect(found.map(({ path }) => path)).toEqual([...files.keys()].sort());
    for (const { path, size, foundBytes, nodes } of found) {
      expect([size, foundBytes]).toEqual([files.get(path!)!.length, size]);
      expect(nodes.length).toBeGreaterThanOrEqual(3);
    }
    for (const file of found) expect(await adopt(file)).toEqual({ path: `/recovered${file.path}`, missing: [] });
    for (const [path, bytes] of files) {
      await expectBytes(`/recovered${path}`, bytes);
      expect(await pangu.stat(`/recovered${path}`)).toMatchObject({ size: bytes.length, state: 'closed', chunkBytes: CHUNK_BYTES });
    }
    expect(await findLost()).toEqual([]);
    // Who was interrupted before he heard of it asks again.
    for (const file of found) expect((await adopt(file)).path).toBe(`/recovered${file.path}`);

    // They are files like any others.
    const more = await pangu.open('/recovered/plain', 'a');
    await more.write(Buffer.from('more'));
    await more.close();
    await expectBytes('/recovered/plain', Buffer.concat([files.get('/plain')!, Buffer.from('more')]));
  });

  it('come back when they are logs, with the records of a chunk that was never sealed', async () => {
    const { pangu } = cluster;
    const log = await pangu.openLog('/events', { chunkBytes: CHUNK_BYTES });
    const records = Array.from({ length: 8 }, () => randomBytes(40_000));
    for (const record of records) await log.append(record);
    await log.close();
    await forget('/events');

    expect(await adoptAll()).toEqual(['/recovered/events']);
    await expectBytes('/recovered/events', Buffer.concat(records));
    const again = await pangu.openLog('/recovered/events');
    expect(await again.append('more')).toEqual({ offset: 8 * 40_000 });
    await again.close();
  });

  it('come back side by side when they had the same path, the newest under its own name', async () => {
    const { pangu } = cluster;
    for (const text of ['old', 'new']) {
      await pangu.writeFile('/twice', text);
      await forget('/twice');
    }
    const [newest, older] = await adoptAll();
    expect(newest).toBe('/recovered/twice');
    expect(older).toMatch(/^\/recovered\/twice~\d{4}-/);
    await expectBytes(newest!, Buffer.from('new'));
    await expectBytes(older!, Buffer.from('old'));
  });

  it('come back with gaps only when that is asked for, and then nobody reads other bytes there', async () => {
    const { pangu } = cluster;
    const bytes = randomBytes(3 * CHUNK_BYTES);
    await pangu.writeFile('/holed', bytes, SMALL_CHUNKS);
    const [, middle] = await pangu.locate('/holed');
    for (const node of middle!.nodes) await rm((await cluster.chunkFile(node, middle!.chunk))!);
    await forget('/holed');

    const [file] = await findLost();
    const missing = [{ offset: CHUNK_BYTES, length: CHUNK_BYTES }];
    expect(file).toMatchObject({ size: bytes.length, foundBytes: 2 * CHUNK_BYTES });
    expect(await adopt(file!)).toEqual({ missing });
    expect(await adopt(file!, { partial: true })).toEqual({ path: '/recovered/holed', missing });
    const reader = await pangu.open('/recovered/holed', 'r');
    expect((await reader.read(0, CHUNK_BYTES)).equals(bytes.subarray(0, CHUNK_BYTES))).toBe(true);
    expect((await reader.read(2 * CHUNK_BYTES, CHUNK_BYTES)).equals(bytes.subarray(2 * CHUNK_BYTES))).toBe(true);
    await expect(reader.read(CHUNK_BYTES + 5, 10)).rejects.toMatchObject({ code: 'EIO' });
    await reader.close();
  });

  it('come back by the id of their chunk when it does not say which file it is of', async () => {
    const { pangu } = cluster;
    const bytes = randomBytes(10_000);
    await pangu.writeFile('/nameless', bytes);
    const { chunk, nodes } = await onlyChunk('/nameless');
    // As the released version writes chunk files.
    for (const node of nodes) {
      const file = await open((await cluster.chunkFile(node, chunk))!, 'r+');
      await file.write(Buffer.alloc(TABLE_OFFSET - ORIGIN_OFFSET), 0, TABLE_OFFSET - ORIGIN_OFFSET, ORIGIN_OFFSET);
      await file.close();
    }
    await forget('/nameless');
    const [file] = await findLost();
    expect(file).toMatchObject({ size: bytes.length, chunks: [{ chunk }] });
    expect(file!.path).toBeUndefined();
    expect(await adopt(file!)).toEqual({ path: `/recovered/chunks/${chunk}`, missing: [] });
    await expectBytes(`/recovered/chunks/${chunk}`, bytes);
  });

  it('are found in quarantine, and come back from there', async () => {
    const { pangu } = cluster;
    await pangu.writeFile('/waits', 'waits');
    const { chunk, nodes } = await onlyChunk('/waits');
    await forget('/waits');
    for (const node of nodes) {
      const server = cluster.cluster.kuafu.service(chunkServerService, `nuwa://test/pangu-chunk/${node}`);
      await server.quarantine({ node, chunks: [chunk], keepMs: 3600_000 });
      expect(await cluster.chunkFile(node, chunk)).toBeUndefined();
    }
    const [file] = await findLost();
    expect(file).toMatchObject({ path: '/waits', quarantinedOn: expect.stringMatching(/^\d{4}-\d\d-\d\d$/) });
    expect(await adopt(file!)).toEqual({ path: '/recovered/waits', missing: [] });
    await expectBytes('/recovered/waits', Buffer.from('waits'));
    for (const node of nodes) expect(await cluster.chunkFile(node, chunk)).toBeDefined();
  });

  it('come back without a replica whose bytes are wrong', async () => {
    const { pangu } = cluster;
    const bytes = randomBytes(10_000);
    await pangu.writeFile('/hurt', bytes);
    const { chunk, nodes } = await onlyChunk('/hurt');
    const bad = [...nodes].sort()[0]!;
    await damageReplica(cluster, bad, chunk, 100);
    await forget('/hurt');
    expect(await adoptAll()).toEqual(['/recovered/hurt']);
    const [located] = await pangu.locate('/recovered/hurt');
    expect([...located!.nodes].sort()).toEqual(nodes.filter((node) => node !== bad).sort());
    await expectBytes('/recovered/hurt', bytes);
  });

  it('are not taken for new files when only one of their replicas is unknown', async () => {
    const { pangu } = cluster;
    await pangu.writeFile('/known', 'known');
    const { chunk, nodes } = await onlyChunk('/known');
    await sql`delete from pangu.replicas where chunk = ${chunk} and node = ${nodes[0]!}`;
    expect(await findLost()).toEqual([]);
  });

  it('come back once when two bring them back at the same time', async () => {
    const { pangu } = cluster;
    await pangu.writeFile('/both', 'both');
    await forget('/both');
    const [file] = await findLost();
    const adopted = await Promise.all([1, 2, 3].map(() => adopt(file!)));
    expect(adopted).toEqual(Array(3).fill({ path: '/recovered/both', missing: [] }));
    expect(await findLost()).toEqual([]);
  });

  it('count for the quota of the directory they come to', async () => {
    const { pangu } = cluster;
    await pangu.mkdir('/tight');
    await pangu.setQuota('/tight', { bytes: 3 });
    await pangu.writeFile('/large', 'large');
    await forget('/large');
    const [file] = await findLost();
    await expect(adopt(file!, { into: '/tight' })).rejects.toMatchObject({ code: 'EDQUOT' });
    expect((await findLost()).map(({ path }) => path)).toEqual(['/large']);
    expect((await adopt(file!)).path).toBe('/recovered/large');
  });
});
