import { randomBytes } from 'node:crypto';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { migrateDatabase } from '../../../infra/database.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { processRegistry } from '../../../services/base/metrics.ts';
import { fsck } from '../../../services/pangu/client.ts';
import { startMaster } from '../../../services/pangu/master/server.ts';
import { masterService } from '../../../services/pangu/master-contract.ts';
import type { RunningRole } from '../../../services/roles/config-contract.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { parseMetrics } from '../../helpers/scrape.ts';

/** Sweeps at once and without any grace: what would take an hour takes very little time. */
const SHORT = { sweepMs: 20, orphanGraceMs: 0 };
const CONTROL = { watchMs: 20, repairMs: 100, markMs: 50 };

let cluster: PanguCluster;
const files = new Map<string, Buffer>();

const master = () => cluster.cluster.kuafu.service(masterService, 'nuwa://test/pangu-master/');
const chunkFiles = async (): Promise<string[]> => (await Promise.all(cluster.nodes.map(cluster.chunkFiles))).flat().sort();
const gauge = async (name: string): Promise<number> => {
  const values = parseMetrics(await processRegistry.getSingleMetricAsString(name)).map(({ value }) => value);
  return values.reduce((sum, value) => sum + value, 0);
};
const expectAllWhole = async (): Promise<void> => {
  for (const [path, bytes] of files) expect((await cluster.pangu.readFile(path)).equals(bytes)).toBe(true);
};

/** Takes the rows of some files away while `meanwhile` runs, and puts them back. */
async function without(sql: postgres.Sql, paths: string[], meanwhile: () => Promise<void>): Promise<void> {
  const names = paths.map((path) => path.slice(1));
  await sql`create schema kept`;
  await sql`create table kept.inodes as select * from pangu.inodes where name in ${sql(names)}`;
  await sql`create table kept.chunks as select * from pangu.chunks where file in (select id from kept.inodes)`;
  await sql`create table kept.replicas as select * from pangu.replicas where chunk in (select id from kept.chunks)`;
  await sql.begin(async (tx) => {
    await tx`delete from pangu.replicas where chunk in (select chunk from kept.replicas)`;
    await tx`delete from pangu.chunks where id in (select id from kept.chunks)`;
    await tx`delete from pangu.inodes where id in (select id from kept.inodes)`;
  });
  await meanwhile();
  await sql.begin(async (tx) => {
    for (const table of ['inodes', 'chunks', 'replicas'])
      await tx`insert into ${tx(`pangu.${table}`)} select * from ${tx(`kept.${table}`)}`;
  });
  await sql`drop schema kept cascade`;
}

async function begin(options: Parameters<typeof startPanguCluster>[0] = {}): Promise<void> {
  cluster = await startPanguCluster({ control: CONTROL, ...options });
  await master().setHealing({ settings: SHORT });
  for (let i = 0; i < 30; i++) {
    files.set(`/file-${i}`, randomBytes(2_000));
    await cluster.pangu.writeFile(`/file-${i}`, files.get(`/file-${i}`)!);
  }
}

describe('chunk files that no row names', () => {
  let sql: postgres.Sql;
  beforeAll(async () => {
    await begin();
    sql = postgres(cluster.databaseUrl, { max: 1, onnotice: () => {} });
  });
  afterAll(() => sql?.end());

  it('go to the quarantine when they are few, and come back when a row names them again', async () => {
    const before = await chunkFiles();
    const few = [...files.keys()].slice(0, 2);
    await without(sql, few, async () => {
      await expect.poll(chunkFiles).toHaveLength(before.length - 3 * few.length);
    });
    await expectAllWhole();
    expect((await fsck(cluster.cluster.kuafu, 'test')).problems).toEqual([]);
  });

  it('stay where they are when they are many, and a metric tells of them', async () => {
    const before = await chunkFiles();
    await without(sql, [...files.keys()], async () => {
      // Set by the next sweep again.
      for (let sweep = 0; sweep < 3; sweep++) {
        await expect.poll(() => gauge('feitian_pangu_unknown_chunks')).toBeGreaterThan(50);
        processRegistry.getSingleMetric('feitian_pangu_unknown_chunks')!.reset();
      }
    });
    expect(await chunkFiles()).toEqual(before);
    await expectAllWhole();
  });
});

describe('another database', () => {
  let other: TestPostgres;
  beforeAll(async () => {
    other = await withPostgres();
  });
  afterAll(async () => {
    await other.stop();
    await cluster.stop();
  });

  it('that is empty deletes nothing, and with the right one back all files read whole', async () => {
    await migrateDatabase(other.url);
    const before = await chunkFiles();
    await cluster.killMaster();
    const config = { cluster: 'test', listen: 'tcp://127.0.0.1:0', nuwa: [cluster.nuwaAddress], dataDir: '/tmp', databaseUrl: other.url };
    const wrong: RunningRole = await startMaster(config, { log: silentLogger, control: CONTROL, garbage: { graceMs: 0, pauseMs: 20 } });
    try {
      await master().setHealing({ settings: SHORT });
      // Nuwa and each of the four nodes.
      await expect.poll(() => gauge('feitian_pangu_storage_misfits')).toBe(5);
      await cluster.pangu.writeFile('/written-meanwhile', randomBytes(10));
      await cluster.pangu.rm('/written-meanwhile', { skipTrash: true });
    } finally {
      await wrong.stop();
    }
    await cluster.startMaster();
    await expect.poll(() => gauge('feitian_pangu_storage_misfits')).toBe(0);
    expect(await chunkFiles()).toEqual(expect.arrayContaining(before));
    await expectAllWhole();
  });
});

describe('the quarantine loses nothing when a process is killed', () => {
  let sql: postgres.Sql;
  beforeAll(async () => {
    await begin({ processes: ['pangu-master', 'pangu-chunk'], ofProcesses: { master: { control: CONTROL } } });
    sql = postgres(cluster.databaseUrl, { max: 1, onnotice: () => {} });
  });
  afterAll(async () => {
    await sql?.end();
    await cluster?.stop();
  });

  const few = ['/file-1', '/file-2'];
  const killAt = async (name: string, point: string, meanwhile: () => Promise<unknown>): Promise<void> => {
    const { stopped } = await cluster.processes.get(name)!.stopAt(point);
    const running = meanwhile();
    await stopped;
    await (name === 'master' ? cluster.killMaster() : cluster.killChunkServer(name));
    await (name === 'master' ? cluster.startMaster() : cluster.startChunkServer(name));
    await running;
  };
  const allAreSetAside = async (): Promise<void> => {
    const chunks = (await sql`select id from kept.chunks`).map(({ id }) => id as string);
    await expect.poll(async () => (await chunkFiles()).filter((path) => chunks.some((chunk) => path.endsWith(chunk)))).toEqual([]);
  };

  it('a chunk server that has just set a chunk file aside', async () => {
    const node = (await cluster.pangu.locate(few[0]!))[0]!.nodes[0]!;
    await without(sql, few, () => killAt(node, 'quarantine.taken', allAreSetAside));
    await expectAllWhole();
  });

  it('a master that was about to have it set aside', async () => {
    await without(sql, few, () => killAt('master', 'sweep.noted', allAreSetAside));
    await expectAllWhole();
  });

  it('a chunk server that brings it back', async () => {
    const node = (await cluster.pangu.locate(few[0]!))[0]!.nodes[0]!;
    await without(sql, few, allAreSetAside);
    await killAt(node, 'quarantine.linked', () => fsck(cluster.cluster.kuafu, 'test', { verify: true }));
    await expectAllWhole();
    expect((await fsck(cluster.cluster.kuafu, 'test', { verify: true })).problems).toEqual([]);
  });
});
