import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { paginateListObjectsV2, S3 } from '@aws-sdk/client-s3';
import { freePort } from '../../infra/setup/ports.ts';
import { eventually } from './eventually.ts';
import { lacks } from './requirements.ts';

export const S3_KEY = 'LAKEKEY';
export const S3_SECRET = 'tulip/Secret+of/the+lake';

export const lacksSeaweedFs = (): boolean => lacks('weed');

export interface SeaweedFs {
  endpoint: string;
  /** The URL of a connection to the bucket `lake`. */
  url(options?: { prefix?: string; endpoint?: string }): string;
  put(key: string, body: string | Buffer): Promise<unknown>;
  remove(key: string): Promise<unknown>;
  /** The objects by their keys without the prefix, as the AWS SDK reads them. */
  objects(prefix: string): Promise<Record<string, Buffer>>;
  stop(): Promise<void>;
}

/** An S3 service on loopback that checks signatures. */
export async function startSeaweedFs(): Promise<SeaweedFs> {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-weed-'));
  const identity = {
    name: 'test',
    credentials: [{ accessKey: S3_KEY, secretKey: S3_SECRET }],
    actions: ['Admin', 'Read', 'List', 'Write'],
  };
  await writeFile(join(dir, 's3.json'), JSON.stringify({ identities: [identity] }));
  const flags: Record<string, unknown> = {
    dir,
    ip: '127.0.0.1',
    'ip.bind': '127.0.0.1',
    'master.telemetry': false,
    'master.peers': 'none',
    'master.volumeSizeLimitMB': 256,
    'volume.max': 50,
    'volume.minFreeSpace': 0,
    'filer.localSocket': join(dir, 'filer.sock'),
    s3: true,
    's3.config': join(dir, 's3.json'),
    's3.localSocket': join(dir, 's3.sock'),
    's3.port.iceberg': 0,
  };
  for (const part of ['master', 'volume', 'filer', 's3'])
    for (const port of ['port', 'port.grpc']) flags[`${part}.${port}`] = await freePort();
  const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
  const child = spawn('weed', ['-logtostderr', 'server', ...args], {
    cwd: dir,
    env: { PATH: process.env.PATH, HOME: dir },
    stdio: 'ignore',
  });
  const exited = once(child, 'exit');
  const own = `http://127.0.0.1:${flags['s3.port']}`;
  const client = new S3({
    endpoint: own,
    region: 'us-east-1',
    forcePathStyle: true,
    defaultsMode: 'legacy',
    credentials: { accessKeyId: S3_KEY, secretAccessKey: S3_SECRET },
  });
  const Bucket = 'lake';
  const server: SeaweedFs = {
    endpoint: own,
    url: ({ prefix = '', endpoint = own } = {}) => `s3://${S3_KEY}:${S3_SECRET}@${Bucket}/${prefix}?endpoint=${endpoint}`,
    put: (Key, Body) => client.putObject({ Bucket, Key, Body }),
    remove: (Key) => client.deleteObject({ Bucket, Key }),
    async objects(Prefix) {
      const found: Record<string, Buffer> = {};
      for await (const { Contents = [] } of paginateListObjectsV2({ client }, { Bucket, Prefix }))
        for (const { Key } of Contents)
          found[Key!.slice(Prefix.length)] = Buffer.from(await (await client.getObject({ Bucket, Key })).Body!.transformToByteArray());
      return found;
    },
    async stop() {
      client.destroy();
      child.kill('SIGKILL');
      await exited;
      await rm(dir, { recursive: true });
    },
  };
  try {
    await eventually(() => client.createBucket({ Bucket }));
    await eventually(() => server.put('ready', 'yes'));
  } catch (error) {
    await server.stop();
    throw error;
  }
  return server;
}
