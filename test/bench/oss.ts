import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3';
import { sql } from 'drizzle-orm';
import { freePort } from '../../infra/setup/ports.ts';
import { openDatabase } from '../../services/base/database.ts';
import { OSS_SERVICE, ossService } from '../../services/oss/contract.ts';
import { startRoleProcess } from '../helpers/role-process.ts';
import type { BenchOptions, Row } from './main.ts';
import { READ, WRITE } from './pangu/data.ts';
import { type Aim, type Figure, rowsOf } from './pangu/figures.ts';
import { figureOf, measurePeer } from './pangu/peers.ts';
import { CREATE, READ_SMALL } from './pangu/small.ts';
import { openStage, type Stage } from './pangu/stage.ts';
import { PEERS_DIRECTORY, PEERS_HOME } from './peers/paths.ts';

export { render } from './pangu/figures.ts';

/**
 * Object storage beside SeaweedFS: `npm run bench -- oss [--only data,list]`. Both get the same requests from the same client, `peers/s3-load`.
 * Both write three replicas; only Feitian syncs them. With `--conformance`, it runs a suite of S3 tests instead.
 *
 * To profile it: NODE_OPTIONS=--perf-basic-prof perf record -a -- npm run bench -- oss --only data --rounds 1; perf report --sort pid,sym
 */
const CLIENT = join(PEERS_HOME, 'bin', 's3bench');
const CLIENT_MS_MAX = 300_000;

const OURS = 'Feitian';
const AIMS: Aim[] = [
  { case: WRITE, system: OURS, over: 'SeaweedFS', bound: 1 },
  { case: READ, system: OURS, over: 'SeaweedFS', bound: 1 },
  { case: CREATE, system: OURS, over: 'SeaweedFS', bound: 1.5 },
  { case: READ_SMALL, system: OURS, over: 'SeaweedFS', bound: 1.5 },
];

export async function run(options: BenchOptions): Promise<Row[]> {
  const { quick, say, rounds = quick ? 1 : 3, peers = PEERS_DIRECTORY, only = 'data,list' } = options;
  const measured: Figure[][] = [];
  for (let round = 0; round < rounds && only.includes('data'); round++) {
    const [bigBytes, seconds] = [quick ? 1 << 28 : 1 << 30, quick ? 2 : 4];
    // Not at the same time: each system gets the whole host. The script of the peer also builds the client.
    const theirs = await measurePeer('seaweedfs', { directory: peers, bigBytes, seconds });
    const ours = await measureOurs({ quick, peers });
    measured.push([...theirs, ...ours]);
    for (const { case: name, system, unit, perSecond } of measured.at(-1)!) say(`${name}, ${system}: ${Math.round(perSecond)} ${unit}`);
  }
  return [...rowsOf(measured, AIMS), ...(only.includes('list') ? [await list(options)] : [])];
}

async function measureOurs(wanted: { quick: boolean; peers: string }): Promise<Figure[]> {
  if (!existsSync(CLIENT)) throw new Error(`there is no ${CLIENT}`);
  const stage = await openStage(wanted);
  const oss = await startServer(stage);
  try {
    const load = [oss.address, oss.accessKeyId, oss.secretAccessKey];
    await promisify(execFile)(CLIENT, [...load, '64', '1'], { timeout: CLIENT_MS_MAX }); // until the code is compiled
    const { stdout } = await promisify(execFile)(CLIENT, [...load, `${stage.bigBytes >> 20}`, `${stage.seconds}`], {
      timeout: CLIENT_MS_MAX,
    });
    return stdout.split('\n').flatMap((line): Figure[] => {
      const figure = figureOf('seaweedfs', line);
      return figure ? [{ ...figure, system: OURS, synced: figure.synced === '-' ? '-' : 'yes' }] : [];
    });
  } finally {
    await oss.stop();
    await stage.stop();
  }
}

interface Server {
  readonly address: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  stop(): Promise<void>;
}

async function startServer({ cluster, directory }: Stage): Promise<Server> {
  const address = `127.0.0.1:${await freePort()}`;
  const { kuafu } = cluster.cluster;
  const server = await startRoleProcess('oss', {
    cluster: cluster.pangu.cluster,
    dataDir: directory,
    listen: 'tcp://127.0.0.1:0',
    nuwa: [cluster.nuwaAddress],
    databaseUrl: cluster.databaseUrl,
    node: { id: cluster.nodes[0]!, rack: 'r0' },
    endpoint: { listen: address },
    settings: { region: 'local', domains: [] },
  });
  const capabilities = [{ resource: `oss://${cluster.pangu.cluster}/`, operations: ['read' as const, 'write' as const, 'admin' as const] }];
  const admin = kuafu.service(ossService, `nuwa://${cluster.pangu.cluster}/${OSS_SERVICE}/`);
  return { address, ...(await admin.createKey({ name: 'bench', capabilities })), stop: () => server.kill() };
}

/** The time for a page of 1,000 keys at the beginning, in the middle and at the end of a large bucket. */
async function list({ quick, peers = PEERS_DIRECTORY, say }: BenchOptions): Promise<Row> {
  const keys = quick ? 100_000 : 1_000_000;
  const stage = await openStage({ quick, peers });
  const { db, close } = openDatabase(stage.cluster.databaseUrl);
  const { address, accessKeyId, secretAccessKey, stop } = await startServer(stage);
  const client = new S3Client({
    endpoint: `http://${address}`,
    region: 'local',
    forcePathStyle: true,
    credentials: { accessKeyId, secretAccessKey },
  });
  try {
    await db.execute(sql`insert into oss.buckets (name, owner) values ('large', 'bench')`);
    await db.execute(sql`
      insert into oss.versions (bucket, key, is_latest, is_null, size, etag, extents, details)
      select b.id, convert_to(lpad(n::text, 9, '0') || '/object', 'utf8'), true, true, 0, 'd41d8cd98f00b204e9800998ecf8427e', '[]', '{}'
      from oss.buckets b, generate_series(1, ${keys}::int) n where b.name = 'large'`);
    await db.execute(sql`vacuum analyze oss.versions`);
    say(`${keys} keys are there`);
    const page = async (from: number, delimiter?: string): Promise<number> => {
      const times: number[] = [];
      for (let i = 0; i < 20; i++) {
        const startedMs = performance.now();
        const after = `${from + i * 1_000}`.padStart(9, '0');
        const { KeyCount } = await client.send(
          new ListObjectsV2Command({ Bucket: 'large', StartAfter: after, MaxKeys: 1_000, ...(delimiter ? { Delimiter: delimiter } : {}) }),
        );
        if (KeyCount !== 1_000) throw new Error(`a page had ${KeyCount} keys`);
        times.push(performance.now() - startedMs);
      }
      return times.sort((a, b) => a - b)[10]!;
    };
    await page(0);
    return {
      what: `a page of 1,000 keys of ${keys.toLocaleString('en')}, ms`,
      figures: {
        'at the beginning': await page(0),
        'in the middle': await page(keys / 2),
        'at the end': await page(keys - 21_000),
        'of common prefixes': await page(keys / 2, '/'),
      },
    };
  } finally {
    client.destroy();
    await stop();
    await close();
    await stage.stop();
  }
}
