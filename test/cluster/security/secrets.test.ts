import { spawnSync } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { S3 } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CRON_WORKFLOW_TYPE } from '../../../services/ace/contract.ts';
import { dayuBindingsService } from '../../../services/dayu/bindings-contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import { connectSecrets, secretsClient } from '../../../services/secrets/client.ts';
import { openIdentity } from '../../../services/zhongkui/client.ts';
import { openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { textsToSearch } from '../../helpers/secrets.ts';
import { COMMAND, feitian } from '../../infra/feitian.ts';
import { ask } from '../../services/router/ask.ts';
import { rightsSuite } from './rights.suite.ts';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await openCluster({ nodes: 1, cpuPerNode: 2 });
});
afterAll(() => cluster?.stop());

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await feitian(args, { FEITIAN_DIR: cluster.dir });
  expect({ code, stderr }).toEqual({ code: 0, stderr });
  return stdout;
}

function setSecret(input: string, ...args: string[]): void {
  const { status, stderr } = spawnSync(process.execPath, [COMMAND, 'secret', 'set', ...args, '--dir', cluster.dir], { input });
  expect(status, String(stderr)).toBe(0);
}

async function connectAs(keyFile: string): Promise<TestCluster['kuafu']> {
  const { name, nuwa } = cluster.cluster.info;
  const identity = await openIdentity(join(cluster.dir, 'keys', keyFile), { watch: false });
  const { kuafu, leave } = await joinCluster({ cluster: name, nuwa: nuwa.kuafu, creator: 'test', identity });
  onTestFinished(leave);
  return kuafu;
}

const NODE_KEY = 'services/node/node-1.pem';
const DENIED = { code: 'PermissionDenied' };

test('people set and list the secrets of their groups, and only roles read them', async () => {
  setSecret('two\nlines\n\n', 'KEY', '--group', 'research');
  expect(JSON.parse(await run('secret', 'list', '--group', 'research/search', '--json'))).toEqual([
    { name: 'KEY', group: 'research', updatedAtMs: expect.any(Number), updatedBy: 'user/admin' },
  ]);
  const node = connectSecrets(await connectAs(NODE_KEY), 'local');
  expect(await node.read('research/search', ['KEY'])).toEqual({ KEY: 'two\nlines\n' });
  await expect(connectSecrets(cluster.kuafu, 'local').read('research', ['KEY'])).rejects.toMatchObject(DENIED);

  await run('key', 'create', 'alice');
  await run('key', 'grant', 'alice', 'fuxi://local/quota/research/search:run,write', 'nuwa://local/services:read');
  const alice = secretsClient(await connectAs('users/alice.pem'), 'local');
  await alice.set({ group: 'research/search', name: 'KEY', value: 'her own' });
  await expect(alice.set({ group: 'research', name: 'KEY', value: 'x' })).rejects.toMatchObject(DENIED);
  await expect(alice.remove({ group: 'research', name: 'KEY' })).rejects.toMatchObject(DENIED);
  await expect(alice.list({ group: 'default' })).rejects.toMatchObject(DENIED);
  await expect(alice.bind({ group: 'research/search', binding: { bucket: 'photos' } })).rejects.toMatchObject(DENIED);
});

test.skipIf(lacks('python3'))('the tasks after one with a secret get another interpreter, and share that one', async () => {
  await secretsClient(cluster.kuafu, 'local').set({ group: 'default', name: 'PIN', value: 'first-task-only' });
  // Each interpreter has its own seed for hashes, which its forks share.
  const files = {
    'look.py': 'import os\ndef look(): print(hash("a"), "PIN" in os.environ, file=open(os.environ["SEEN"], "a"), flush=True)',
  };
  const look = { run: { python: 'look.py#look' }, env: { SEEN: join(cluster.dir, 'seen') } };
  const tasks = { a: { ...look, secrets: ['PIN'] }, b: { ...look, needs: ['a'] }, c: { ...look, needs: ['b'] } };
  await resultOf(await cluster.submit({ name: 'pin', files, tasks }));
  const [a, b, c] = (await readFile(look.env.SEEN, 'utf8')).split('\n').map((line) => line.split(' '));
  expect([a![1], b![1], c]).toEqual(['True', 'False', b]);
  expect(b![0]).not.toBe(a![0]);
});

function awsOptions(env: Record<string, string>, endpoint: string) {
  const credentials = { accessKeyId: env.AWS_ACCESS_KEY_ID!, secretAccessKey: env.AWS_SECRET_ACCESS_KEY! };
  return { endpoint: env[endpoint]!, region: env.AWS_REGION!, credentials };
}

/** Uses the variables as the AWS SDK does. */
async function expectAccessToPhotosAndCarts(env: Record<string, string>): Promise<void> {
  const s3 = new S3(awsOptions(env, 'AWS_ENDPOINT_URL_S3'));
  const tables = new DynamoDB(awsOptions(env, 'AWS_ENDPOINT_URL_DYNAMODB'));
  await s3.putObject({ Bucket: env.S3_BUCKET, Key: 'a', Body: 'a' });
  await tables.putItem({ TableName: env.DYNAMODB_TABLE, Item: { id: { S: 'a' } } });
  await expect(s3.putObject({ Bucket: 'other', Key: 'a', Body: 'a' })).rejects.toMatchObject({ name: 'AccessDenied' });
  await expect(tables.scan({ TableName: 'other' })).rejects.toMatchObject({ name: 'AccessDeniedException' });
}

test('a binding has one key for just its bucket and table, until that key is revoked', async () => {
  await Promise.all([run('oss', 'mb', 'photos'), run('oss', 'mb', 'other'), run('ots', 'create', 'carts', '--key', 'id')]);
  const [admin, node] = [connectSecrets(cluster.kuafu, 'local'), connectSecrets(await connectAs(NODE_KEY), 'local')];
  const bind = async (): Promise<Record<string, string>> => {
    const { env, secrets } = await admin.bind('default', { bucket: 'photos', table: 'carts' });
    const values = await node.read('default', Object.values(secrets));
    return { ...env, ...Object.fromEntries(Object.entries(secrets).map(([variable, name]) => [variable, values[name]!])) };
  };
  const [first, second] = await Promise.all([bind(), bind()]);
  expect(second).toEqual(first);
  await run('key', 's3', 'revoke', first.AWS_ACCESS_KEY_ID!);
  await expectAccessToPhotosAndCarts(await bind());
  for (const binding of [{ bucket: 'nothing' }, { table: 'nothing' }])
    await expect(admin.bind('default', binding)).rejects.toMatchObject({ code: 'UnknownResource' });
});

const SERVER = `console.log('starts with', process.env.TOKEN);
require('http').createServer((_, response) => response.end(JSON.stringify(process.env))).listen(process.env.PORT);`;

test('an app and its commands get its bindings and later values, and what they print of them is masked', { timeout: 300_000 }, async () => {
  const directory = join(cluster.dir, 'shop');
  await mkdir(directory);
  await writeFile(join(directory, 'server.js'), SERVER);
  await writeFile(join(directory, 'Procfile'), 'web: node server.js\n');
  await run('app', 'push', directory);
  const environment = async (): Promise<Record<string, string>> =>
    JSON.parse((await ask(cluster.cluster.info.router!.http, { host: 'shop.localhost', path: '/' })).text);

  const bindings = cluster.kuafu.service(dayuBindingsService, 'nuwa://local/dayu-master/');
  const { oss, ots } = cluster.cluster.info;
  setSecret('hidden-first', 'SHOP_TOKEN');
  await bindings.bindResources({ application: 'shop', binding: { bucket: 'photos' }, endpoints: { oss, ots }, user: 'ann' });
  await run('app', 'bind', 'shop', 'SHOP_TOKEN', '--secret', '--variable', 'TOKEN');
  expect((await environment()).TOKEN).toBe('hidden-first');
  setSecret('hidden-2nd', 'SHOP_TOKEN');
  await run('app', 'bind', 'shop', 'carts', '--table');
  expect((await environment()).TOKEN).toBe('hidden-2nd');
  await expectAccessToPhotosAndCarts(await environment());
  expect(await run('app', 'logs', 'shop')).toMatch(/starts with \*{12}\n.*starts with \*{10}\n/s);

  const check = 'echo "has $TOKEN"; test $(printf %s "$TOKEN" | wc -c) = 10';
  await writeFile(join(directory, 'Procfile'), `release: ${check}\nweb: node server.js\n`);
  await run('app', 'push', directory);
  const cron = { cluster: 'local', application: 'shop', command: ['sh', '-c', check] };
  await cluster.temporal.workflow.execute(CRON_WORKFLOW_TYPE, { taskQueue: FEITIAN_QUEUE, workflowId: 'cron', args: [cron] });
  for (const job of ['release-shop-v2', 'cron-job']) expect(await run('job', 'logs', job)).toContain('has ***');

  const store = secretsClient(cluster.kuafu, 'local');
  await expect(store.remove({ group: 'default', name: 'SHOP_TOKEN' })).rejects.toMatchObject({ code: 'SecretInUse' });
  await run('secret', 'remove', 'TOKEN', '--app', 'shop');
  await run('secret', 'remove', 'SHOP_TOKEN');

  // A service writes its own log file, which is masked when it is read.
  const texts = (await textsToSearch(cluster)).filter(({ where }) => !where.includes('/services/shop/logs/'));
  expect(texts.filter(({ text }) => text.includes('hidden-')).map(({ where }) => where)).toEqual([]);
});

rightsSuite(() => cluster);
