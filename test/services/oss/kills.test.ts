import { createHash } from 'node:crypto';
import { GetObjectCommand, NoSuchKey, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../../infra/setup/ports.ts';
import { OSS_SERVICE, ossService } from '../../../services/oss/contract.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { type RoleProcess, startRoleProcess } from '../../helpers/role-process.ts';

let cluster: PanguCluster;
let client: S3Client;
let oss: RoleProcess;
let startOss: () => Promise<RoleProcess>;

beforeAll(async () => {
  cluster = await startPanguCluster({
    nodes: ['n1', 'n2', 'n3'].map((id) => ({ id, rack: id })),
    processes: ['pangu-master', 'pangu-chunk'],
  });
  const name = cluster.pangu.cluster;
  const listen = `127.0.0.1:${await freePort()}`;
  startOss = () =>
    startRoleProcess('oss', {
      cluster: name,
      dataDir: '/nowhere',
      listen: 'tcp://127.0.0.1:0',
      nuwa: [cluster.nuwaAddress],
      metrics: '127.0.0.1:0',
      resources: { cpu: 1, memoryMiB: 100 },
      databaseUrl: cluster.databaseUrl,
      endpoint: { listen },
      settings: { region: 'local', domains: [] },
    });
  oss = await startOss();
  const admin = cluster.cluster.kuafu.service(ossService, `nuwa://${name}/${OSS_SERVICE}/`);
  await admin.createBucket({ bucket: 'kills' });
  const credentials = await admin.createKey({
    name: 'test',
    capabilities: [{ resource: `oss://${name}/`, operations: ['read', 'write', 'admin'] }],
  });
  client = new S3Client({ endpoint: `http://${listen}`, region: 'local', forcePathStyle: true, credentials, maxAttempts: 1 });
}, 90_000);
afterAll(async () => {
  client?.destroy();
  await oss?.kill();
  await cluster?.stop();
});

/** Small ones share files, large ones have their own. */
const SIZES = [0, 1_000, 70_000, 700_000, 2_000_000];
const bytesOf = (key: string): Buffer => {
  const size = SIZES[Number(/\d+$/.exec(key)![0]) % SIZES.length]!;
  return Buffer.alloc(size, createHash('sha256').update(key).digest());
};

const VICTIMS: Record<string, () => Promise<void>> = {
  'the process that serves them': async () => {
    await oss.kill();
    oss = await startOss();
  },
  'a master of Pangu': async () => {
    await cluster.killMaster();
    await cluster.startMaster();
  },
  'a chunk server': async () => {
    await cluster.killChunkServer('n1');
    await cluster.startChunkServer('n1');
  },
};

test.each(Object.keys(VICTIMS))(
  'objects are there whole or not at all, and none that was acknowledged is lost, when %s is killed',
  async (victim) => {
    const [written, failed]: [string[], string[]] = [[], []];
    let isOver = false;
    const write = async (writer: number): Promise<void> => {
      for (let n = 0; !isOver; n++) {
        const key = `${victim}/${writer}/${n}`;
        await client.send(new PutObjectCommand({ Bucket: 'kills', Key: key, Body: bytesOf(key) })).then(
          () => written.push(key),
          () => failed.push(key),
        );
      }
    };
    const writers = Array.from({ length: 6 }, (_, writer) => write(writer));
    await expect.poll(() => written.length, { timeout: 30_000 }).toBeGreaterThan(20);
    await VICTIMS[victim]!();
    const before = written.length;
    await expect.poll(() => written.length, { timeout: 60_000 }).toBeGreaterThan(before + 10);
    isOver = true;
    await Promise.all(writers);

    const read = async (key: string): Promise<Buffer | undefined> => {
      try {
        const { Body } = await client.send(new GetObjectCommand({ Bucket: 'kills', Key: key }));
        return Buffer.from(await Body!.transformToByteArray());
      } catch (error) {
        if (error instanceof NoSuchKey) return undefined;
        throw error;
      }
    };
    for (const key of written) expect((await read(key))?.equals(bytesOf(key)), key).toBe(true);
    for (const key of failed) {
      const found = await read(key);
      if (found) expect(found.equals(bytesOf(key)), key).toBe(true);
    }
  },
);
