import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { startPanguWriter } from '../../helpers/pangu-writer.ts';
import { replicasOf } from '../../helpers/random-replicas.ts';

const CHUNK_BYTES = 64 * 1024;
const NODES = ['n1', 'n2', 'n3'];

describe('a random file whose servers are all away', () => {
  let cluster: PanguCluster;
  beforeEach(async () => {
    cluster = await startPanguCluster({ nodes: NODES.map((id) => ({ id, rack: id })), processes: ['pangu-chunk'] });
  });
  afterEach(() => cluster?.stop());

  const signal = (name: NodeJS.Signals): void => void NODES.map((node) => process.kill(cluster.pids.get(node)!, name));
  const lost = async () => (await replicasOf(cluster).masters.ledger({ kinds: ['replicaMissed'], limit: 100 })).entries;
  const create = async (patienceMs: number) => {
    const file = await cluster.pangu.open('/disk', 'wx', { kind: 'random', chunkBytes: CHUNK_BYTES, patienceMs });
    await file.pwrite(0, Buffer.alloc(3 * CHUNK_BYTES, 'a'));
    await file.sync();
    return file;
  };

  it('loses no replica while they hang, and its writer gives up', async () => {
    const file = await create(500);
    signal('SIGSTOP');
    const written = await file.pwrite(0, Buffer.from('b')).catch((error) => error);
    signal('SIGCONT');
    expect(written).toMatchObject({ code: 'EIO' });
    await file.close().catch(() => {});
    expect(await lost()).toEqual([]);
    expect((await cluster.pangu.locate('/disk')).map(({ nodes }) => nodes.length)).toEqual([3, 3, 3]);
  });

  it('loses no replica when they come back to its writer one after the other', async () => {
    const file = await create(30_000);
    await Promise.all(NODES.map((node) => cluster.killChunkServer(node)));
    const writing = file.pwrite(0, Buffer.from('b'));
    for (const node of NODES) await cluster.startChunkServer(node);
    await writing;
    await file.close();
    expect(await lost()).toEqual([]);
  });

  it('loses no replica when its writer has died too, and they come back one after the other', async () => {
    const writer = await startPanguWriter(cluster.nuwaAddress);
    await writer.tell({ path: '/disk', what: 'open', mode: 'wx', options: { kind: 'random', chunkBytes: CHUNK_BYTES } });
    await writer.tell({ path: '/disk', what: 'pwrite', position: 0, text: 'confirmed' });
    await Promise.all(NODES.map((node) => cluster.killChunkServer(node)));
    await writer.kill();
    const open = () => cluster.pangu.open('/disk', 'r+');
    await expect.poll(() => open().catch((error) => error.message)).toContain('a chunk has no replica on a running server');

    await cluster.startChunkServer('n1');
    const opening = open();
    for (const node of ['n2', 'n3']) await cluster.startChunkServer(node);
    const file = await opening;
    expect((await file.read(0, 9)).toString()).toBe('confirmed');
    await file.close();
    expect(await lost()).toEqual([]);
  });
});
