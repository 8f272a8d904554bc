import postgres from 'postgres';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { fsck } from '../../../services/pangu/client.ts';
import type { PanguClient, PanguFile, WriteOptions } from '../../../services/pangu/contract.ts';
import { crc } from '../../../services/pangu/crc.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { replicasOf } from '../../helpers/random-replicas.ts';
import { Nodes } from './durability/nodes.ts';

const NODES = ['n1', 'n2', 'n3'];
const CHUNK_BYTES = 64 * 1024;

/** No master repairs in the background here, so each test sees what readers, writers and recoveries do by themselves. */
let cluster: PanguCluster;
let nodes: Nodes;
let sql: postgres.Sql;
beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: NODES.map((id) => ({ id, rack: id })) });
  nodes = new Nodes(cluster);
  sql = postgres(cluster.databaseUrl, { max: 1 });
});
afterEach(async () => {
  for (const node of NODES) await nodes.start(node);
  await sql`delete from pangu.nodes`;
});
afterAll(async () => {
  await sql?.end();
  await cluster?.stop();
});

const write = (file: PanguFile, text: string): Promise<void> => file.pwrite(0, Buffer.from(text));
async function create(path: string, pangu: PanguClient = cluster.pangu, options: WriteOptions = {}): Promise<PanguFile> {
  const file = await pangu.open(path, 'wx', { kind: 'random', chunkBytes: CHUNK_BYTES, patienceMs: 3_000, ...options });
  await write(file, 'old');
  await file.sync();
  return file;
}
const read = async (path: string, patienceMs = 60_000): Promise<string> =>
  (await (await cluster.clientOn().open(path, 'r', { patienceMs })).read(0, 3)).toString();
const problems = async (path: string, verify: boolean): Promise<string[]> =>
  (await fsck(cluster.cluster.kuafu, cluster.pangu.cluster, { path, verify })).problems.map(({ kind, nodes }) => `${kind} ${nodes}`).sort();
const nodesOf = async (path: string): Promise<string[]> => (await cluster.pangu.locate(path))[0]!.nodes.sort();
const crash = (...which: string[]) => Promise.all(which.map((node) => nodes.crash(node)));
/** As if the writer had died before its next report to a master. */
const forgetStamp = async (path: string) =>
  sql`update pangu.chunks set stamp = 0 where id = ${(await cluster.pangu.locate(path))[0]!.chunk}`;

async function rollBack(...which: string[]): Promise<void> {
  for (const node of which) {
    await nodes.crash(node);
    nodes.rollBack(node);
    await nodes.start(node);
  }
}

describe('a random file with a replica on an older disk', () => {
  it('is read from the one complete replica when two are stale; fsck names them, and a read repairs them', async () => {
    const file = await create('/two');
    for (const node of ['n1', 'n2']) nodes.snapshot(node);
    await write(file, 'new');
    await file.close();
    await rollBack('n1', 'n2');
    for (const verify of [false, true]) expect(await problems('/two', verify)).toEqual(['bad n1', 'bad n2']);

    await crash('n3');
    await expect(read('/two', 100)).rejects.toThrow(/EIO.*lacks confirmed writes/);
    await nodes.start('n3');
    await expect.poll(async () => [await read('/two'), await problems('/two', true)]).toEqual(['new', []]);
    await crash('n3');
    expect(await read('/two')).toBe('new');
  });

  it('is read and written by a writer that stays open, before any master knows its stamp', async () => {
    const file = await create('/open', cluster.pangu, { sync: false });
    nodes.snapshot('n1');
    await write(file, 'new');
    await rollBack('n1');
    for (let i = 0; i < 20; i++) expect((await file.read(0, 3)).toString()).toBe('new');
    await file.pwrite(8_192, Buffer.from('more'));
    await file.close();
    await crash('n2', 'n3');
    expect(await read('/open')).toBe('new');
  });

  it('keeps the latest write in a recovery, although most replicas lack it and no master knew of it', async () => {
    const pangu = cluster.clientOn();
    const file = await create('/dead', pangu);
    for (const node of ['n1', 'n2']) nodes.snapshot(node);
    await write(file, 'new');
    await file.sync();
    await forgetStamp('/dead');
    await rollBack('n1', 'n2');
    expect(await read('/dead')).toBe('new');
    await pangu.close();
    await (await cluster.pangu.open('/dead', 'r+')).close();
    await crash('n3');
    expect(await read('/dead')).toBe('new');
  });

  it('does not pass the stale bytes on to a clone', async () => {
    const file = await create('/source');
    nodes.snapshot('n1');
    await write(file, 'new');
    await file.close();
    await rollBack('n1');
    await cluster.pangu.clone('/source', '/clone');
    expect([await nodesOf('/clone'), await read('/clone')]).toEqual([['n2', 'n3'], 'new']);
  });

  it('is found by fsck --deep when nothing but its bytes tell, as in files that a client without stamps wrote', async () => {
    await (await create('/unstamped')).close();
    const { places, serverAt } = replicasOf(cluster);
    const { chunk, version, replicas } = (await places('/unstamped', [0]))[0]!;
    const [{ node, address }, bytes] = [replicas[0]!, Buffer.from('new')];
    await serverAt(address!).randomWrite({ node, chunk, version, offset: 0, crc: crc(bytes), durable: true }, { attachment: bytes });
    expect(await problems('/unstamped', true)).toEqual(['bad n1', 'bad n2', 'bad n3']);
  });
});

describe('a random file after an outage of all servers', () => {
  it('keeps the replicas of servers that are still away, and makes them equal when they are back', async () => {
    const pangu = cluster.clientOn();
    await create('/kept', pangu);
    // The writer's last write has reached only n1.
    const { places, serverAt } = replicasOf(cluster);
    const { chunk, version, stamp, replicas } = (await places('/kept', [0]))[0]!;
    const bytes = Buffer.from('new');
    const request = { node: 'n1', chunk, version, stamp: stamp! + 1, offset: 0, crc: crc(bytes), durable: true };
    await serverAt(replicas.find(({ node }) => node === 'n1')!.address!).randomWrite(request, { attachment: bytes });
    await crash('n2', 'n3');
    await pangu.close();
    await (await cluster.pangu.open('/kept', 'r+')).close();
    expect([await nodesOf('/kept'), await read('/kept')]).toEqual([NODES, 'new']);

    await nodes.start('n2');
    await replicasOf(cluster).masters.reportBadReplica({ chunk, node: 'n2', reason: 'it has an old version' });
    await crash('n1');
    expect(await read('/kept')).toBe('new');

    // n3 has everything that was acknowledged, and is all that is left.
    await crash('n2');
    await nodes.start('n3');
    expect(await read('/kept')).toBe('old');
  });

  it.each(['random', 'append'] as const)('is not recovered with fewer than minReplicas until the others are dead: %s', async (kind) => {
    const [pangu, path] = [cluster.clientOn(), `/least-${kind}`];
    const file = await pangu.open(path, 'wx', { kind, minReplicas: 2 });
    await file.write(Buffer.from('old'));
    await file.sync();
    await crash('n2', 'n3');
    await pangu.close();
    const open = () => cluster.pangu.open(path, kind === 'random' ? 'r+' : 'a');
    await expect(open()).rejects.toMatchObject({ code: 'EIO' });
    expect([await nodesOf(path), await read(path)]).toEqual([NODES, 'old']);
    await sql`insert into pangu.nodes values ('n2', now(), now()), ('n3', now(), now())`;
    await (await open()).close();
  });

  it('drops a silent server only from the chunks that are written without it', async () => {
    const file = await create('/idle');
    await file.pwrite(CHUNK_BYTES, Buffer.from('idle'));
    await crash('n3');
    await write(file, 'new');
    await file.close();
    expect((await cluster.pangu.locate('/idle')).map(({ nodes }) => nodes.sort())).toEqual([['n1', 'n2'], NODES]);
  });

  it('takes no write on one server alone if its writer asks for a quorum, until the others are dead', async () => {
    const file = await create('/quorum', cluster.pangu, { quorum: true });
    await crash('n2', 'n3');
    await sql`insert into pangu.nodes values ('n2', now(), null), ('n3', now(), null)`;
    await expect(write(file, 'new')).rejects.toThrow('only one chunk server is up');
    await file.close().catch(() => {});
    expect(await nodesOf('/quorum')).toEqual(NODES);
    await sql`update pangu.nodes set dead_at = now()`;
    const again = await cluster.pangu.open('/quorum', 'r+', { quorum: true, patienceMs: 3_000 });
    await write(again, 'new');
    await again.close();
  });
});
