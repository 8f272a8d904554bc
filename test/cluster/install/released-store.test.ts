import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { extract } from 'tar';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { loadDatabase } from '../../../infra/backup/load-database.ts';
import { DirectoryStore } from '../../../services/backup/client.ts';
import { databaseDumpSchema } from '../../../services/backup/core/manifest.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { processRegistry } from '../../../services/base/metrics.ts';
import { connectNuwa } from '../../../services/nuwa/client.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { startNuwa } from '../../../services/nuwa/server.ts';
import { startZookeeperListener } from '../../../services/nuwa/zookeeper/listener.ts';
import { ERRORS, OPS } from '../../../services/nuwa/zookeeper/protocol.ts';
import { fsck } from '../../../services/pangu/client.ts';
import type { MasterOptions } from '../../../services/pangu/master/server.ts';
import { masterService } from '../../../services/pangu/master-contract.ts';
import {
  ATTRIBUTES,
  allStats,
  FILES,
  GUARDED,
  KEEPER,
  LOCK,
  LOGS,
  lines,
  type Made,
  NODES,
  QUOTA,
  RANDOM,
  RECORDS,
  REMOVED,
  randomFile,
  SEQUENCE,
  TRASH_RETENTION_MS,
  UNFINISHED,
} from '../../fixtures/released/contents.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { parseMetrics } from '../../helpers/scrape.ts';
import { auth } from '../../services/nuwa/zookeeper/speaker.ts';
import { ZkClient } from '../../services/nuwa/zookeeper/zk-client.ts';

/**
 * What was stored with the released version must open whole in every later one. test/fixtures/released holds a small store of that version: it is opened here
 * with today's code, changed, and opened again. A failure means that users lose access to their data: fix the code, never the fixture.
 */
const NODES_OF_STORE = [
  { id: 'n1', rack: 'r1' },
  { id: 'n2', rack: 'r1' },
  { id: 'n3', rack: 'r2' },
];
const DISKS = ['n1', 'n2', 'n3/disk-1', 'n3/disk-2'];

/** A copy of the store. @returns its directory, which is removed when the tests are over */
async function unpackStore(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-released-'));
  await extract({ file: fileURLToPath(new URL('../../fixtures/released/store.tar.gz', import.meta.url)), cwd: directory });
  return directory;
}

describe('files of the released version', () => {
  let directory: string;
  let postgres: TestPostgres;
  let made: Made;
  let cluster: PanguCluster;
  let filesBefore: string[];
  /** What each file must hold; grows with what the tests add. */
  const expected = new Map([
    ...FILES,
    [UNFINISHED.path, UNFINISHED.bytes],
    [LOGS.closed, Buffer.concat(RECORDS)],
    [LOGS.open, Buffer.concat(RECORDS)],
    [RANDOM.path, randomFile()],
  ]);

  /** Chunk files, and whatever else lies beside them, by path. */
  const chunkFiles = async (): Promise<string[]> => {
    const found = await readdir(directory, { recursive: true, withFileTypes: true });
    return found.flatMap((entry) =>
      entry.isFile() && /\/(chunks|quarantine)(\/|$)/.test(entry.parentPath) ? [join(entry.parentPath, entry.name)] : [],
    );
  };
  const gauge = async (name: string): Promise<number[]> =>
    parseMetrics(await processRegistry.getSingleMetricAsString(name)).map(({ value }) => value);

  const master = () => cluster.cluster.kuafu.service(masterService, 'nuwa://test/pangu-master/');
  const start = async (control: MasterOptions['control']): Promise<void> => {
    cluster = await startPanguCluster({ directory, databaseUrl: postgres.url, nodes: NODES_OF_STORE, control });
  };
  const startWithControl = async (): Promise<void> => {
    await start({ watchMs: 20, repairMs: 100, markMs: 50 });
    await master().setHealing({ settings: { sweepMs: 20, orphanGraceMs: 0 } });
  };

  /** Read on each node, whose own replicas are preferred. */
  const expectAllWhole = async (): Promise<void> => {
    await expect.poll(async () => (await cluster.pangu.stat(UNFINISHED.path)).state).toBe('closed');
    for (const { id } of NODES_OF_STORE) {
      const pangu = cluster.clientOn(id);
      for (const [path, bytes] of expected) expect(await pangu.readFile(path), `${path} on ${id}`).toEqual(bytes);
      await pangu.close();
    }
  };

  /** Also checks that no problem occurred and was repaired meanwhile. */
  const expectNoProblems = async (): Promise<void> => {
    const report = await fsck(cluster.cluster.kuafu, 'test', { verify: true });
    expect(report.problems).toEqual([]);
    expect(report.verifiedBytes).toBeGreaterThan(2 * report.bytes);
    const { entries } = await master().ledger({ kinds: ['replicaLost', 'replicaBad', 'chunkDamaged', 'fileOrphaned'], limit: 10 });
    expect(entries).toEqual([]);
  };

  /** The second sweep is the first one that would put a file into quarantine. */
  const expectFilesStay = async (): Promise<void> => {
    for (let sweep = 0; sweep < 3; sweep++) {
      processRegistry.getSingleMetric('feitian_pangu_unknown_chunks')!.reset();
      await expect.poll(() => gauge('feitian_pangu_unknown_chunks')).toEqual([0, 0, 0]);
    }
    const filesNow = await chunkFiles();
    expect(filesNow).toEqual(expect.arrayContaining(filesBefore));
    expect(filesNow.filter((path) => path.includes('/quarantine/'))).toEqual([]);
  };

  beforeAll(async () => {
    directory = await unpackStore();
    made = JSON.parse(await readFile(join(directory, 'made.json'), 'utf8'));
    filesBefore = await chunkFiles();
    postgres = await withPostgres();
    await loadDatabase(postgres.url, new DirectoryStore(directory), databaseDumpSchema.parse(made.database));
    const recorded: { path: string }[] = JSON.parse(await readFile(join(directory, 'n3/disks.json'), 'utf8'));
    expect(recorded.map(({ path }) => existsSync(path))).toEqual([false, false]);
    expected.set(made.trash, REMOVED);
    // Without control, which would make a replica that cannot be read anew from the others.
    await start('off');
  });
  afterAll(async () => {
    await cluster?.stop();
    await postgres?.stop();
    await rm(directory, { recursive: true, force: true });
  });

  it('are all there, with their times and owners', async () => {
    const stats = new Map((await allStats(cluster.pangu)).map((stat) => [stat.path, stat]));
    expect([...stats.keys()].sort()).toEqual(made.stats.map(({ path }) => path).sort());
    const closed = made.stats.filter(({ state }) => state === 'closed');
    for (const stat of closed) expect(stats.get(stat.path)).toMatchObject(stat);
  });

  it('have all their bytes', expectAllWhole);
  it('have whole replicas on all nodes, as fsck finds', expectNoProblems);

  it('keep attributes, quotas and the time in the trash', async () => {
    const attributes = [...(await cluster.pangu.attributes('/append/empty'))].map(([name, value]) => [name, Buffer.from(value)]);
    expect(new Map(attributes as [string, Buffer][])).toEqual(ATTRIBUTES);
    expect(await cluster.pangu.quotas('/quota/counted')).toMatchObject([{ path: '/quota', ...QUOTA, files: 1, bytes: 2_000 }]);
    await expect(cluster.pangu.writeFile('/quota/too-long', lines('too long', QUOTA.bytesMax))).rejects.toMatchObject({ code: 'EDQUOT' });
    expect(await cluster.pangu.trashRetentionMs()).toBe(TRASH_RETENTION_MS);
  });

  it('lie on the disks inside the moved directory', async () => {
    const space = await cluster.pangu.space();
    const disks = space.flatMap(({ disks }) => disks).map(({ path, state }) => ({ path, state }));
    expect(disks.sort((a, b) => (a.path < b.path ? -1 : 1))).toEqual(
      DISKS.map((disk) => ({ path: join(directory, disk), state: 'healthy' })),
    );
  });

  it('are on disks that are marked as parts of this storage, and stay there', async () => {
    await cluster.stop();
    await startWithControl();
    const markOf = async (disk: string): Promise<string> => JSON.parse(await readFile(join(directory, disk, 'storage.json'), 'utf8')).id;
    await expect.poll(() => Promise.all(DISKS.map(markOf)).catch(() => [])).toHaveLength(DISKS.length);
    expect(new Set(await Promise.all(DISKS.map(markOf))).size).toBe(1);
    await expect.poll(() => gauge('feitian_pangu_storage_misfits')).toEqual([0, 0]);
    await expectFilesStay();
  });

  it('can be written to', async () => {
    const { pangu } = cluster;
    const more = lines('more', 9_000);
    for (const path of Object.values(LOGS)) {
      const log = await pangu.openLog(path);
      const end = expected.get(path)!.length;
      expect(await log.append(more)).toEqual({ offset: end });
      await log.close();
      expected.set(path, Buffer.concat([expected.get(path)!, more]));
    }
    for (const path of ['/append/several-chunks', '/append/empty', UNFINISHED.path]) {
      const file = await pangu.open(path, 'a');
      await file.write(more);
      await file.close();
      expected.set(path, Buffer.concat([expected.get(path)!, more]));
    }
    const random = await pangu.open(RANDOM.path, 'r+');
    await random.pwrite(61_234, more);
    await random.close();
    more.copy(expected.get(RANDOM.path)!, 61_234);
    await pangu.rename(made.trash, '/removed/file');
    expected.delete(made.trash);
    expected.set('/removed/file', REMOVED);
    await expectAllWhole();
  });

  it('open whole after another start', async () => {
    await cluster.stop();
    await startWithControl();
    await expectAllWhole();
    await expectNoProblems();
    await expectFilesStay();
  });
});

describe('nodes of the released version', () => {
  let directory: string;
  beforeAll(async () => {
    directory = await unpackStore();
  });
  afterAll(() => rm(directory, { recursive: true, force: true }));

  const withNuwa = async (work: (nuwa: NuwaClient, zookeeper: ZkClient) => Promise<void>): Promise<void> => {
    const server = await startNuwa(
      { cluster: 'test', dataDir: join(directory, 'nuwa'), listen: 'tcp://127.0.0.1:0' },
      { log: silentLogger },
    );
    const door = await startZookeeperListener({ group: server.group, listen: '127.0.0.1:0', log: silentLogger });
    const nuwa = await connectNuwa({ addresses: [server.address], cluster: 'test', creator: 'test' });
    const zookeeper = new ZkClient(door.address);
    try {
      await zookeeper.connect({ timeoutMs: 40_000 });
      await work(nuwa, zookeeper);
    } finally {
      zookeeper.end();
      await nuwa.close();
      await door.close();
      await server.stop();
    }
  };

  it.each([1, 2])('are all there after start %i, with their access lists, locks and counters', async (which) => {
    const { lockToken }: Made = JSON.parse(await readFile(join(directory, 'made.json'), 'utf8'));
    await withNuwa(async (nuwa, zookeeper) => {
      for (const [path, value] of NODES) expect(Buffer.from((await nuwa.get(path)).value), path).toEqual(value);

      for (const path of GUARDED.keys()) expect((await zookeeper.get(path)).error).toBe(ERRORS.noAuth);
      await zookeeper.request(OPS.auth, auth('digest', `${KEEPER.user}:${KEEPER.password}`), -4);
      for (const [path, value] of GUARDED) {
        const { error, body } = await zookeeper.get(path);
        expect({ error, value: body.buffer().toString() }).toEqual({ error: 0, value });
      }

      expect(await nuwa.sequence(SEQUENCE.path).next()).toBe(SEQUENCE.last + which);
      const lock = await nuwa.lock(LOCK);
      expect(lock.token).toBeGreaterThan(lockToken);
      await lock.release();
    });
  });
});
