import { readFile, stat } from 'node:fs/promises';
import { GetObjectCommand, ListBucketsCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, describe, expect, test } from 'vitest';
import type { ClusterHandle, ClusterInfo } from '../../../infra/cluster/launch.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import type { AccessKey, KeyPair } from '../../../services/oss/contract.ts';
import { feitian } from '../../infra/feitian.ts';

/** For a cluster of single processes, so that the role has only the rights that it is given. @returns the tests for after its next start */
export function ossSuite(cluster: () => ClusterHandle): () => void {
  const clients: S3Client[] = [];
  let before: { oss: ClusterInfo['oss']; pair: KeyPair };
  afterAll(() => {
    for (const client of clients) client.destroy();
  });

  function clientWith(credentials: KeyPair): S3Client {
    const { endpoint, region } = cluster().info.oss!;
    const client = new S3Client({ endpoint, region, credentials });
    clients.push(client);
    return client;
  }

  async function ran<Answer>(...args: string[]): Promise<Answer> {
    const { code, stdout, stderr } = await feitian([...args, '--dir', cluster().dir, '--json']);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    return JSON.parse(stdout) as Answer;
  }

  const adminPair = async (): Promise<KeyPair> => JSON.parse(await readFile(clusterLayoutOf(cluster().dir).s3KeyFile, 'utf8'));
  const put = (client: S3Client, key: string, body: string | Buffer) =>
    client.send(new PutObjectCommand({ Bucket: 'photos', Key: key, Body: body }));
  const get = async (client: S3Client, key: string): Promise<string> =>
    (await client.send(new GetObjectCommand({ Bucket: 'photos', Key: key }))).Body!.transformToString();

  describe('object storage of a cluster', () => {
    test('is at the address that the cluster names, with a key for its administrator that nobody else can read', async () => {
      expect(cluster().info.oss).toEqual({ endpoint: expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+$/), region: 'local' });
      expect((await feitian(['status', '--dir', cluster().dir])).stdout).toContain(`${cluster().info.oss!.endpoint} (region local)`);
      expect((await stat(clusterLayoutOf(cluster().dir).s3KeyFile)).mode & 0o777).toBe(0o600);
      await ran('oss', 'mb', 'photos');
      const { Buckets } = await clientWith(await adminPair()).send(new ListBucketsCommand({}));
      expect(Buckets?.map(({ Name }) => Name)).toEqual(['photos']);
    });

    test('lets an access key do what it may, until it is revoked', async () => {
      const pair = await ran<KeyPair>('key', 's3', 'create', 'camera', 'oss://local/photos/2026/:read,write');
      const camera = clientWith(pair);
      await put(camera, '2026/cat', 'meow');
      expect(await get(camera, '2026/cat')).toBe('meow');
      await expect(put(camera, '2025/cat', 'meow')).rejects.toMatchObject({ name: 'AccessDenied' });

      const right = 'oss://local/photos/2026:read';
      const narrowed = await feitian(['key', 's3', 'narrow', pair.accessKeyId, right, '--dir', cluster().dir]);
      expect(narrowed.stdout).toBe(`${pair.accessKeyId} can now only use ${right}\n`);
      await expect.poll(() => put(camera, '2026/cat', 'meow').catch(({ name }) => name), { timeout: 8_000 }).toBe('AccessDenied');
      expect(await get(camera, '2026/cat')).toBe('meow');

      await ran('key', 's3', 'revoke', pair.accessKeyId);
      await expect.poll(() => get(camera, '2026/cat').catch(({ name }) => name), { timeout: 8_000 }).toBe('InvalidAccessKeyId');
      for (const kind of ['s3', 'sql']) expect((await ran<AccessKey[]>('key', kind, 'list')).map(({ name }) => name)).toEqual(['admin']);
    });

    test('keeps to the quota of a bucket', async () => {
      const client = clientWith(await adminPair());
      await ran('oss', 'quota', 'set', 'photos', '--bytes', '1KiB');
      await expect(put(client, 'large', Buffer.alloc(2_000))).rejects.toMatchObject({ name: 'QuotaExceeded' });
      await ran('oss', 'quota', 'clear', 'photos');
      await put(client, 'large', Buffer.alloc(2_000));
      expect(await ran('oss', 'ls')).toMatchObject([{ name: 'photos', objects: 2, bytesMax: null }]);
    });

    afterAll(async () => {
      before = { oss: cluster().info.oss, pair: await adminPair() };
    });
  });

  return () => {
    test('object storage has its objects, address and keys', async () => {
      expect({ oss: cluster().info.oss, pair: await adminPair() }).toEqual(before);
      expect(await get(clientWith(before.pair), '2026/cat')).toBe('meow');
    });

    test('a bucket is removed with all its objects', async () => {
      const { code, stderr } = await feitian(['oss', 'rb', 'photos', '--force', '--dir', cluster().dir]);
      expect([code, stderr]).toEqual([0, expect.stringContaining('done: 2 objects')]);
      expect(await ran('oss', 'ls')).toEqual([]);
    });
  };
}
