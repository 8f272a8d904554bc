import { rm } from 'node:fs/promises';
import { basename } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fsck } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { damageReplica } from '../../helpers/damage-replica.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { startPanguWriter } from '../../helpers/pangu-writer.ts';

let cluster: PanguCluster;
let pangu: PanguClient;
beforeAll(async () => {
  cluster = await startPanguCluster({ processes: ['pangu-chunk'], leases: { intervalMs: 500 } });
  pangu = cluster.pangu;
});
afterAll(() => cluster?.stop());

const RECORD_BYTES = 1_000;

/** `count` records, each in a batch of its own. */
async function writeLog(path: string, count: number): Promise<{ text: string; chunk: string; nodes: string[] }> {
  const log = await pangu.openLog(path, { parents: true });
  let text = '';
  for (let i = 0; i < count; i++) {
    const record = `${i}`.padEnd(RECORD_BYTES - 1, '.').concat('\n');
    await log.append(record);
    text += record;
  }
  await log.close();
  const { chunk, nodes } = (await pangu.locate(path))[0]!;
  return { text, chunk, nodes };
}

const restart = async (nodes: readonly string[]): Promise<void> => {
  await Promise.all(nodes.map((node) => cluster.killChunkServer(node)));
  await Promise.all(nodes.map((node) => cluster.startChunkServer(node)));
};

const appendedTo = async (path: string): Promise<string> => {
  await (await pangu.openLog(path)).append('end');
  return (await pangu.readFile(path)).toString();
};

describe('a log of which a replica is damaged or gone', () => {
  it.each([
    ['an early record', 5 * RECORD_BYTES],
    ['the last record', 19 * RECORD_BYTES],
  ])('keeps every record when the server with the damage in %s restarts', async (name, offset) => {
    const path = `/damaged/${name}`;
    const { text, chunk, nodes } = await writeLog(path, 20);
    await damageReplica(cluster, nodes[1]!, chunk, offset);
    await restart([nodes[1]!]);
    expect(await appendedTo(path)).toBe(`${text}end`);
  });

  it('keeps every record when all servers restart, with damage in the last record on two of them', async () => {
    const { text, chunk, nodes } = await writeLog('/all-restarted', 20);
    for (const node of nodes.slice(0, 2)) await damageReplica(cluster, node, chunk, 19 * RECORD_BYTES);
    await restart(nodes);
    expect((await pangu.readFile('/all-restarted')).toString()).toBe(text);
    expect(await appendedTo('/all-restarted')).toBe(`${text}end`);
    expect((await pangu.locate('/all-restarted'))[0]!.nodes.length).toBeGreaterThan(1);
  });

  it('takes nothing new, and does not read as empty, while those who have its records are away', async () => {
    const { text, chunk, nodes } = await writeLog('/away', 5);
    const others = nodes.slice(1);
    await rm((await cluster.chunkFile(nodes[0]!, chunk))!);
    await restart([nodes[0]!]);
    await Promise.all(others.map((node) => cluster.killChunkServer(node)));
    const appended = appendedTo('/away');
    appended.catch(() => {});
    await expect(pangu.open('/away', 'r', { patienceMs: 1_000 })).rejects.toMatchObject({ code: 'EIO' });
    await Promise.all(others.map((node) => cluster.startChunkServer(node)));
    expect(await appended).toBe(`${text}end`);
  });
});

describe('a replica that is left while the others are away', () => {
  const signal = (nodes: readonly string[], what: 'SIGSTOP' | 'SIGCONT') => {
    for (const node of nodes) process.kill(cluster.pids.get(node)!, what);
  };

  it('is damaged: what the others have is kept, and repairs it', async () => {
    const { text, chunk, nodes } = await writeLog('/left', 20);
    const file = await pangu.open('/left-file', 'wx', { replicas: 4 });
    await file.write(Buffer.from(text));
    await file.sync();
    const other = (await pangu.locate('/left-file'))[0]!;
    await damageReplica(cluster, nodes[0]!, chunk, 5 * RECORD_BYTES);
    await damageReplica(cluster, nodes[0]!, other.chunk, 5 * RECORD_BYTES);
    const others = cluster.nodes.filter((node) => node !== nodes[0]);
    signal(others, 'SIGSTOP');
    const appended = appendedTo('/left');
    const written = file.write(Buffer.from('end')).then(() => file.close());
    await Promise.race([appended, written].map((work) => work.catch(() => {})));
    signal(others, 'SIGCONT');
    await Promise.all([appended.catch(() => {}), written]);
    for (const path of ['/left', '/left-file'])
      await expect.poll(() => pangu.readFile(path).then(String, (error) => error.code)).toBe(`${text}end`);
  });

  it('was left out by its writer, and counts while no other is whole', async () => {
    const text = 'x'.repeat(100_000);
    const file = await pangu.open('/spare', 'wx');
    await file.write(Buffer.from(text));
    await file.sync();
    const { chunk, nodes } = (await pangu.locate('/spare'))[0]!;
    const [damaged, away, spare] = nodes as [string, string, string];
    await cluster.killChunkServer(spare);
    // While masters believe it is there they read the others back, find them whole, and let it go.
    await expect.poll(async () => (await pangu.space()).find(({ node }) => node === spare)?.up).toBe(false);
    await file.write(Buffer.from('end'));
    await file.close();
    await damageReplica(cluster, damaged, chunk, 10);
    await cluster.killChunkServer(away);
    await cluster.startChunkServer(spare);
    await expect.poll(() => pangu.readFile('/spare').then(String, (error) => error.code)).toBe(`${text}end`);
    await cluster.startChunkServer(away);
  });

  it('lacks the last record, which waits for those who have it', async () => {
    const { text, chunk, nodes } = await writeLog('/last', 20);
    await damageReplica(cluster, nodes[1]!, chunk, 19 * RECORD_BYTES);
    await restart([nodes[1]!]);
    const others = nodes.filter((node) => node !== nodes[1]);
    signal(others, 'SIGSTOP');
    const appended = appendedTo('/last');
    for (let start = 1; start <= 2; start++) {
      await expect(pangu.open('/last', 'r', { patienceMs: 1_000 })).rejects.toMatchObject({ code: 'EIO' });
      // A master has ended it there meanwhile: that makes it no wiser.
      if (start === 1) await restart([nodes[1]!]);
    }
    signal(others, 'SIGCONT');
    expect(await appended).toBe(`${text}end`);
  });

  it('was not the last: a log is not read short while all its servers restart', async () => {
    const { text, nodes } = await writeLog('/restarting', 20);
    await Promise.all(nodes.map((node) => cluster.killChunkServer(node)));
    // A reader waits for the servers, but on a busy host they can take longer.
    const reading = pangu.readFile('/restarting').catch(() => undefined);
    await Promise.all(nodes.map((node) => cluster.startChunkServer(node)));
    expect(((await reading) ?? (await pangu.readFile('/restarting'))).toString()).toBe(text);
  });

  it('was restarted, and has not what was only flushed: another has', async () => {
    const writer = await startPanguWriter(cluster.nuwaAddress);
    const path = '/flushed';
    await writer.tell({ what: 'open', path, mode: 'wx' });
    for (const what of ['sync', 'flush'] as const) {
      await writer.tell({ what: 'write', path, text: `${what}ed ` });
      await writer.tell({ what, path });
    }
    const { nodes } = (await pangu.locate(path))[0]!;
    await restart(nodes.slice(0, 2));
    expect((await pangu.readFile(path)).toString()).toBe('synced flushed ');
    await writer.kill();
    await expect.poll(async () => (await pangu.stat(path)).state).toBe('closed');
    expect((await pangu.readFile(path)).toString()).toBe('synced flushed ');
  });
});

describe('a log that nobody writes', () => {
  let healed: PanguCluster;
  const replicasOf = async (path: string): Promise<string[]> => (await healed.pangu.locate(path))[0]!.nodes;
  beforeAll(async () => {
    healed = await startPanguCluster({
      control: { watchMs: 100, repairMs: 100 },
      leases: { intervalMs: 200 },
      chunkServer: { report: { firstMs: 50 } },
    });
  });
  afterAll(() => healed?.stop());

  it('has a replica made again that its server lost', async () => {
    const log = await healed.pangu.openLog('/idle');
    await log.append('one');
    const { chunk, nodes } = (await healed.pangu.locate('/idle'))[0]!;
    const [node] = nodes as [string];
    await healed.killChunkServer(node);
    await rm((await healed.chunkFile(node, chunk))!);
    await healed.startChunkServer(node);
    const files = async () => (await Promise.all(healed.nodes.map(healed.chunkFiles))).flat().filter((file) => basename(file) === chunk);
    await expect.poll(async () => (await files()).length).toBe(3);
    await expect.poll(async () => (await replicasOf('/idle')).length).toBe(3);
    expect(await log.append('two')).toEqual({ offset: 3 });
    expect((await healed.pangu.readFile('/idle')).toString()).toBe('onetwo');
  });

  it('gets the replicas for which no server was there when it began', async () => {
    const away = healed.nodes.slice(2);
    for (const node of away) await healed.killChunkServer(node);
    const log = await healed.pangu.openLog('/begun-short', { minReplicas: 1 });
    await log.append('one');
    await log.close();
    expect(await replicasOf('/begun-short')).toHaveLength(2);
    for (const node of away) await healed.startChunkServer(node);
    await expect.poll(async () => (await replicasOf('/begun-short')).length).toBe(3);
  });

  it('has as many replicas as are wanted', async () => {
    const log = await healed.pangu.openLog('/wanted');
    await log.append('one');
    for (const replicas of [1, 4]) {
      await healed.pangu.setReplicas('/wanted', replicas);
      await expect.poll(async () => (await replicasOf('/wanted')).length).toBe(replicas);
    }
    await log.append('two');
    expect((await fsck(healed.cluster.kuafu, 'test')).problems).toEqual([]);
  });
});

describe('acknowledged bytes that no server has any more', () => {
  const MIB = 1024 * 1024;
  const loseLastChunk = async (path: string): Promise<void> => {
    const { chunk, nodes } = (await pangu.locate(path)).at(-1)!;
    await rm((await cluster.chunkFile(nodes[0]!, chunk))!);
    await restart(nodes);
  };
  const findings = async (path: string): Promise<string[]> =>
    (await fsck(cluster.cluster.kuafu, 'test', { path })).problems.map(({ kind }) => kind);
  const patient = { patienceMs: 500 };

  it('keep their offset in the file: the rest is read, they are an error, and fsck tells of them', async () => {
    const writer = await startPanguWriter(cluster.nuwaAddress);
    const path = '/gone';
    await pangu.writeFile(path, Buffer.alloc(MIB, 'a'), { replicas: 1 });
    await writer.tell({ what: 'open', path, mode: 'a' });
    await writer.tell({ what: 'write', path, text: 'b'.repeat(1_000) });
    await writer.tell({ what: 'sync', path });
    await loseLastChunk(path);
    await writer.kill();
    await expect.poll(async () => (await pangu.stat(path)).state).toBe('closed');
    expect(await pangu.stat(path)).toMatchObject({ size: MIB + 1_000 });
    const file = await pangu.open(path, 'r', patient);
    expect((await file.read(0, MIB)).equals(Buffer.alloc(MIB, 'a'))).toBe(true);
    await expect(file.read(MIB, 1)).rejects.toMatchObject({ code: 'EIO' });
    await file.close();
    expect(await findings(path)).toContain('unavailable');
  });

  it('keep their offset in a log, which goes on after them', async () => {
    const log = await pangu.openLog('/gone-log', { replicas: 1 });
    await log.append('one');
    await loseLastChunk('/gone-log');
    expect(await log.append('two')).toEqual({ offset: 3 });
    const file = await pangu.open('/gone-log', 'r', patient);
    expect((await file.read(3, 3)).toString()).toBe('two');
    await expect(file.read(0, 3)).rejects.toMatchObject({ code: 'EIO' });
    await file.close();
    expect(await findings('/gone-log')).toContain('unavailable');
  });
});
