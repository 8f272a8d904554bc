import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { DynamoDBClient, ListTablesCommand } from '@aws-sdk/client-dynamodb';
import { ListBucketsCommand, S3Client } from '@aws-sdk/client-s3';
import pg from 'pg';
import { Agent } from 'undici';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { connectClient } from '../../../infra/temporal/connect.ts';
import type { KeyPair } from '../../../services/access-keys/contract.ts';
import { openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { WebClient } from '../../helpers/web-client.ts';
import { feitian } from '../../infra/feitian.ts';

let secure: SecureCluster;
let ca: string;

beforeAll(async () => {
  secure = await openSecureCluster();
  ca = await readFile(secure.cluster.info.temporal.ca!, 'utf8');
});
afterAll(() => secure?.stop());

async function asAdmin(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await feitian(args, { FEITIAN_DIR: secure.dir });
  expect(code, stderr).toBe(0);
  return stdout;
}

async function connectSql({ accessKeyId: user, secretAccessKey: password }: KeyPair): Promise<pg.Client> {
  const { PGHOST: host, PGPORT: port } = secure.ann.variables;
  const client = new pg.Client({ host, port: Number(port), user, password, database: 'feitian', ssl: { ca } });
  client.on('error', () => {});
  await client.connect();
  return client;
}

async function callGate({ accessKeyId, secretAccessKey }: KeyPair): Promise<void> {
  const { address, namespace, ca: caFile } = secure.cluster.info.temporal;
  const client = await connectClient({ address, namespace, apiKey: `${accessKeyId}:${secretAccessKey}`, tls: { caFile: caFile! } });
  await client.workflow.count().finally(() => client.connection.close());
}

/** The ports that accept the key. */
async function acceptedAt(pair: KeyPair): Promise<string[]> {
  const { oss, ots } = secure.cluster.info;
  const aws = () => ({ region: oss!.region, credentials: { ...pair }, requestHandler: { httpsAgent: { ca, keepAlive: false } } });
  const calls: Record<string, Promise<unknown>> = {
    gate: callGate(pair),
    ots: new DynamoDBClient({ ...aws(), endpoint: ots!.endpoint }).send(new ListTablesCommand()),
    s3: new S3Client({ ...aws(), endpoint: oss!.endpoint }).send(new ListBucketsCommand()),
    sql: connectSql(pair).then((client) => client.end()),
  };
  const results = await Promise.allSettled(Object.values(calls));
  return Object.keys(calls).filter((_, i) => results[i]!.status === 'fulfilled');
}

const ALL = ['gate', 'ots', 's3', 'sql'];

test('a rotation ends the old secrets and sessions at every port, and the keys go on with new secrets', { timeout: 240_000 }, async () => {
  const { ann } = secure;
  const old = { accessKeyId: ann.variables.AWS_ACCESS_KEY_ID!, secretAccessKey: ann.variables.AWS_SECRET_ACCESS_KEY! };
  expect(await acceptedAt(old)).toEqual(ALL);
  const session = await connectSql(old);
  const sessionEnded = once(session, 'error');
  const agent = new Agent({ connect: { ca } });
  onTestFinished(() => agent.destroy());
  const web = new WebClient(secure.cluster.info.temporal.ui!, agent);
  await web.logIn(ann.apiKey);
  const webStatus = async (): Promise<number> => (await web.send('/api/v1/namespaces/default/workflows')).status;
  expect(await webStatus()).toBe(200);
  const boundKey = async (name: string): Promise<KeyPair> => {
    const command = ['sh', '-c', 'echo $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY'];
    await (await secure.submit({ name, tasks: { print: { run: { command }, bind: { bucket: 'sales' }, output: `/${name}` } } })).result();
    const [accessKeyId, secretAccessKey] = String(await secure.pangu.readFile(`/${name}/part-00000`)).split(/\s/);
    return { accessKeyId: accessKeyId!, secretAccessKey: secretAccessKey! };
  };
  const boundBefore = await boundKey('before');

  await asAdmin('key', 'rotate', 'access-keys');

  await expect.poll(() => acceptedAt(old)).toEqual([]);
  expect(await acceptedAt(boundBefore)).toEqual([]);
  expect(await sessionEnded).toMatchObject([{ message: expect.stringContaining('has a new secret') }]);
  expect(await webStatus()).toBe(401);

  const { accessKeyId, secretAccessKey } = JSON.parse(await asAdmin('key', 'secret', old.accessKeyId, '--json'));
  expect(accessKeyId).toBe(old.accessKeyId);
  expect(await acceptedAt({ accessKeyId, secretAccessKey })).toEqual(ALL);
  await web.logIn(`${accessKeyId}:${secretAccessKey}`);
  expect(await webStatus()).toBe(200);
  expect(await acceptedAt(await boundKey('after'))).toContain('s3');

  const { s3KeyFile, sqlKeyFile, sqlPasswordFile } = clusterLayoutOf(secure.dir);
  const readPair = async (file: string): Promise<KeyPair> => JSON.parse(await readFile(file, 'utf8'));
  expect(await acceptedAt(await readPair(s3KeyFile))).toContain('s3');
  expect(await acceptedAt(await readPair(sqlKeyFile))).toContain('sql');
  expect(await readFile(sqlPasswordFile, 'utf8')).toBe((await readPair(sqlKeyFile)).secretAccessKey);
});

test('only the administrator gets a secret or rotates, and a revoked key has no secret', async () => {
  const id = secure.bob.variables.AWS_ACCESS_KEY_ID!;
  for (const args of [
    ['secret', id],
    ['rotate', 'access-keys'],
  ])
    expect(await secure.ann.feitian('key', ...args)).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('PermissionDenied'),
    });
  await asAdmin('key', 'sql', 'revoke', id);
  expect(await feitian(['key', 'secret', id], { FEITIAN_DIR: secure.dir })).toMatchObject({ code: 1, stdout: '' });
});
