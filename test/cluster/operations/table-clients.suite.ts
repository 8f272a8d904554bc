import { spawnSync } from 'node:child_process';
import { readFile, rm } from 'node:fs/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, describe, expect, test } from 'vitest';
import type { ClusterHandle, ClusterInfo } from '../../../infra/cluster/launch.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import type { AccessKey, KeyPair } from '../../../services/access-keys/contract.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { lacks } from '../../helpers/requirements.ts';
import { feitian } from '../../infra/feitian.ts';

const runs = (program: string, ...args: string[]): boolean => spawnSync(program, args).status === 0;

const EXACT = '12345678901234567890123456789012345678';
const ANN = { TableName: 'carts', Key: { id: { S: 'ann' } } };

/** For a cluster of single processes, so that the role has only the rights that it is given. @returns the tests for after its next start */
export function tableClientsSuite(cluster: () => ClusterHandle): () => void {
  const clients: DynamoDB[] = [];
  let shop: KeyPair;
  let before: { ots: ClusterInfo['ots']; admin: KeyPair; sql: KeyPair };
  afterAll(() => {
    for (const client of clients) client.destroy();
  });

  function clientWith(credentials: KeyPair, endpoint = cluster().info.ots!.endpoint): DynamoDB {
    // The SDK writes into the credentials that it gets.
    clients.push(new DynamoDB({ endpoint, region: cluster().info.ots!.region, credentials: { ...credentials }, maxAttempts: 1 }));
    return clients.at(-1)!;
  }

  const run = (...args: string[]) => feitian(args, { FEITIAN_DIR: cluster().dir });
  async function ran(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await run(...args);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    return stdout;
  }
  const pairIn = async (file: 's3KeyFile' | 'sqlKeyFile'): Promise<KeyPair> =>
    JSON.parse(await readFile(clusterLayoutOf(cluster().dir)[file], 'utf8'));
  const outcomeOf = (call: Promise<unknown>): Promise<string> =>
    call.then(
      () => 'done',
      ({ name }) => name,
    );

  /** The host's own AWS settings must not apply to this server. */
  const awsEnvironment = () => ({
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^AWS_|_proxy$/i.test(name))),
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ACCESS_KEY_ID: shop.accessKeyId,
    AWS_SECRET_ACCESS_KEY: shop.secretAccessKey,
    AWS_DEFAULT_REGION: cluster().info.ots!.region,
  });

  describe('tables of a cluster', () => {
    test('are at the address that the cluster names and at its router, with the keys of its administrator', async () => {
      const { ots, router } = cluster().info;
      expect(ots).toEqual({ endpoint: expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+$/), region: 'local' });
      await ran('ots', 'create', 'carts', '--key', 'id');
      await ran('ots', 'put', 'carts', `{"id": "ann", "total": ${EXACT}}`);
      const Item = { id: { S: 'ann' }, total: { N: EXACT } };
      expect((await clientWith(await pairIn('s3KeyFile'), `http://${router!.http}`).getItem(ANN)).Item).toEqual(Item);
      const sql = clientWith(await pairIn('sqlKeyFile'));
      expect([(await sql.getItem(ANN)).Item, await outcomeOf(sql.deleteItem(ANN))]).toEqual([Item, 'AccessDeniedException']);
    });

    test('let an access key do only what it may', async () => {
      shop = JSON.parse(await ran('key', 's3', 'create', 'shop', 'ots://local/carts:read,write', '--json'));
      const client = clientWith(shop);
      await client.putItem({ TableName: 'carts', Item: { id: { S: 'bob' }, tags: { SS: ['new'] } } });
      expect(await outcomeOf(client.deleteTable({ TableName: 'carts' }))).toBe('AccessDeniedException');
      expect(await outcomeOf(client.getItem({ ...ANN, TableName: 'carts2' }))).toBe('AccessDeniedException');
      expect(await ran('key', 's3', 'list')).toMatch(/ shop .* ots:\/\/local\/carts:read,write$/m);
    });

    test.skipIf(lacks('boto3', runs('python3', '-c', 'import boto3')))('are used by boto3', async () => {
      const program = `import boto3, sys
carts = boto3.resource('dynamodb', endpoint_url=sys.argv[1]).Table('carts')
carts.put_item(Item={'id': 'eve', 'total': carts.get_item(Key={'id': 'ann'})['Item']['total']})`;
      await runProgram('python3', ['-c', program, cluster().info.ots!.endpoint], { env: awsEnvironment(), timeoutMs: 60_000 });
      expect(JSON.parse(await ran('ots', 'get', 'carts', 'eve', '--typed')).total).toEqual({ N: EXACT });
    });

    test.skipIf(lacks('aws', runs('aws', '--version')))('are used by the command aws', async () => {
      const put = ['put-item', '--table-name', 'carts', '--item', '{"id": {"S": "joe"}}'];
      await runProgram('aws', ['dynamodb', ...put, '--endpoint-url', cluster().info.ots!.endpoint], {
        env: awsEnvironment(),
        timeoutMs: 60_000,
      });
      expect(await ran('ots', 'get', 'carts', 'joe')).toBe('{"id":"joe"}\n');
    });

    test('have commands that say what is missing, or would be lost', async () => {
      const [none, sets, taken, full, wrong] = await Promise.all([
        run('ots', 'get', 'carts', '\x1b[2J'),
        run('ots', 'get', 'carts', 'bob'),
        run('ots', 'put', 'carts', '{"id": "ann"}', '--new'),
        run('ots', 'remove', 'carts'),
        run('ots', 'get', 'carts', 'ann', 'more'),
      ]);
      expect(none).toMatchObject({ code: 1, stderr: 'feitian: carts has no item with the key {"id":"\\u001b[2J"}\n' });
      expect(sets).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('"tags":["new"]'),
        stderr: expect.stringContaining('--typed'),
      });
      expect(taken).toMatchObject({ code: 1, stderr: expect.stringContaining('nothing was changed') });
      expect(full).toMatchObject({ code: 1, stderr: expect.stringContaining('--force') });
      expect(wrong.code).toBe(2);
      expect(await ran('ots', 'get', 'carts', 'ann')).toContain(`"total":${EXACT}`);
    });

    test('are queried over all pages, or up to a limit that is told', async () => {
      await ran('ots', 'create', 'readings', '--key', 'device', '--sort', 'at:N');
      const admin = clientWith(await pairIn('s3KeyFile'));
      // A page ends after 1 MB.
      const text = { S: 'x'.repeat(300_000) };
      for (let at = -4; at < 6; at++)
        await admin.putItem({ TableName: 'readings', Item: { device: { S: '7' }, at: { N: `${at}` }, text } });
      const times = (items: { at: number }[]) => items.map(({ at }) => at);
      const query = ['ots', 'query', 'readings', '7'];
      expect(times(JSON.parse(await ran(...query, '--from', '-3', '--limit', '9', '--json')))).toEqual([-3, -2, -1, 0, 1, 2, 3, 4, 5]);
      const { stdout, stderr } = await run(...query, '--reverse', '--limit', '2');
      expect(times(JSON.parse(`[${stdout.trim().replace('\n', ',')}]`))).toEqual([5, 4]);
      expect(stderr).toContain('there are more than 2 items');
      expect(await ran('ots', 'ls')).toMatch(/^readings +device:S +at:N +10 /m);
      await ran('ots', 'remove', 'readings', '--force');
      expect((await admin.listTables({})).TableNames).toEqual(['carts']);
    });

    test('keep to a limit, until it is removed', async () => {
      const client = clientWith(shop);
      const reads = async () => new Set(await Promise.all(Array.from({ length: 20 }, () => outcomeOf(client.getItem(ANN)))));
      const limit = async (...args: string[]) => JSON.parse(await ran('ots', 'limit', '--key', shop.accessKeyId, ...args, '--json'));
      await limit('--reads', '1', '--writes', '50');
      expect(await reads()).toContain('RequestLimitExceeded');
      expect(await limit('--reads', 'any')).toEqual([{ kind: 'key', name: shop.accessKeyId, reads: null, writes: 50 }]);
      expect(await reads()).toEqual(new Set(['done']));
    });

    test('have keys that can be narrowed, also to the rights of a version without tables', async () => {
      before = { ots: cluster().info.ots, admin: await pairIn('s3KeyFile'), sql: await pairIn('sqlKeyFile') };
      await ran('key', 's3', 'narrow', shop.accessKeyId, 'ots://local/carts:read');
      await ran('key', 's3', 'narrow', before.admin.accessKeyId, 'oss://local/:read,write,admin');
      await ran('key', 's3', 'narrow', before.sql.accessKeyId, 'oss://local/:read');
      await rm(clusterLayoutOf(cluster().dir).tableRightsMark);
    });
  });

  return () => {
    test('tables have their items and address, and the key of an earlier version has got its rights on them', async () => {
      expect({ ots: cluster().info.ots, admin: await pairIn('s3KeyFile'), sql: await pairIn('sqlKeyFile') }).toEqual(before);
      expect((await clientWith(before.admin).getItem(ANN)).Item!.total).toEqual({ N: EXACT });
    });

    test('keys that somebody has narrowed stay so', async () => {
      expect(await outcomeOf(clientWith(shop).deleteItem(ANN))).toBe('AccessDeniedException');
      const keys: AccessKey[] = JSON.parse(await ran('key', 's3', 'list', '--json'));
      expect(keys.find(({ accessKeyId }) => accessKeyId === before.sql.accessKeyId)!.capabilities).toHaveLength(1);
    });
  };
}
