import { GetObjectCommand, HeadObjectCommand, ListObjectsV2Command, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type CatalogueUnderTest, openCatalogue } from './open-catalogue.ts';

let odps: CatalogueUnderTest;
beforeAll(async () => {
  odps = await openCatalogue();
  await odps.ask('create table small as select 1 as id');
  await odps.ask('create table large as select i from range(1000) t(i)');
  await odps.ask('create table odd as select 1::variant as n');
  await odps.db.execute(sql`update odps.tables set columns = columns #- '{0,isPortable}' where name = 'odd'`);
  await odps.ask('create view seen as from small');
});
afterAll(() => odps?.stop());

async function tokenOf(name: string): Promise<string> {
  const body = new URLSearchParams({ grant_type: 'client_credentials', client_id: name, client_secret: odps.secretOf(name) });
  const answer = await fetch(`${odps.uri}/v1/oauth/tokens`, { method: 'POST', body });
  return ((await answer.json()) as { access_token: string }).access_token;
}

async function ask(name: string, path: string, method = 'GET') {
  const answer = await fetch(`${odps.uri}/v1/${path}`, { method, headers: { authorization: `Bearer ${await tokenOf(name)}` } });
  const text = await answer.text();
  return { status: answer.status, body: text === '' ? undefined : JSON.parse(text) };
}

const s3Client = (accessKeyId: string, secretAccessKey: string): S3Client =>
  new S3Client({ endpoint: odps.endpoint, region: 'local', forcePathStyle: true, credentials: { accessKeyId, secretAccessKey } });

/** A client with the key that comes with a table. */
async function clientOf(name: string, table: string): Promise<S3Client> {
  const { config } = (await ask(name, `namespaces/default/tables/${table}`)).body;
  expect(config).toMatchObject({ 's3.endpoint': `${odps.endpoint}/`, 's3.region': 'local' });
  return s3Client(config['s3.access-key-id'], config['s3.secret-access-key']);
}

async function fileOf(table: string): Promise<{ Bucket: string; Key: string }> {
  const { id, files } = (await odps.store.read([table]))[0]!;
  return { Bucket: 'iceberg_tables', Key: `${id}/data${files[0]!.path.slice('/.odps/tables'.length)}` };
}

test('lists the tables that a key may read and Iceberg can describe', async () => {
  const names = async (user: string) =>
    (await ask(user, 'namespaces/default/tables')).body.identifiers.map(({ name }: { name: string }) => name);
  expect([await names('ann'), await names('bob')]).toEqual([['large', 'small'], ['small']]);
});

test.each([
  ['namespaces/default/tables/small', 'HEAD', 204],
  ['namespaces/default/tables/large', 'HEAD', 404],
  ['namespaces/default/tables/large', 'GET', 404],
  ['namespaces/default/tables/seen', 'GET', 404],
  ['namespaces/default/tables/a%2Fb', 'GET', 404],
  ['namespaces/default/tables/', 'GET', 404],
  ['namespaces/default/tables/%00', 'GET', 400],
  ['namespaces/other', 'GET', 404],
  ['namespaces/default/tables/small', 'DELETE', 403],
  ['namespaces/default/tables', 'POST', 403],
])('who may read one table asks for %s with %s and gets %i', async (path, method, status) => {
  const answer = await ask('bob', path, method);
  expect(answer.status).toBe(status);
  if (method !== 'HEAD') expect(answer.body.error).toMatchObject({ code: status, message: expect.any(String) });
});

test('a schema is a namespace', async () => {
  await odps.ask('create schema eu');
  await odps.ask('create table eu.small as select 2 as id');
  expect((await ask('ann', 'namespaces')).body.namespaces).toEqual([['default'], ['eu']]);
  expect((await ask('ann', 'namespaces/eu/tables')).body.identifiers).toEqual([{ namespace: ['eu'], name: 'small' }]);
  const { id } = (await odps.store.read(['eu.small']))[0]!;
  expect((await ask('ann', 'namespaces/eu/tables/small')).body.metadata['table-uuid']).toBe(id);
  expect((await ask('bob', 'namespaces/eu/tables/small')).status).toBe(404);
});

test('a column that Iceberg cannot read is named', async () => {
  const { body } = await ask('ann', 'namespaces/default/tables/odd');
  expect(body.error.message).toMatch(/^the column n has the type VARIANT in the format of version 0.4, .* alter "n" type VARIANT$/);
});

test('nobody gets in without a key', async () => {
  const body = new URLSearchParams({ grant_type: 'client_credentials', client_id: 'ann', client_secret: odps.secretOf('bob') });
  const refused = await fetch(`${odps.uri}/v1/oauth/tokens`, { method: 'POST', body });
  expect([refused.status, await refused.json()]).toEqual([401, { error: 'invalid_client', error_description: expect.any(String) }]);
  expect((await fetch(`${odps.uri}/v1/config`)).status).toBe(401);
  const { Bucket, Key } = await fileOf('small');
  expect((await fetch(`${odps.endpoint}/${Bucket}/${Key}`)).status).toBe(403);
});

test('files are read by who may read their table, in ranges too, and never changed', async () => {
  const [file, other] = [await fileOf('small'), await fileOf('large')];
  const bob = await clientOf('bob', 'small');
  const { Body, ContentRange } = await bob.send(new GetObjectCommand({ ...file, Range: 'bytes=0-3' }));
  expect([await Body!.transformToString(), ContentRange]).toEqual(['PAR1', expect.stringMatching(/^bytes 0-3\/\d+$/)]);
  expect((await bob.send(new HeadObjectCommand(file))).ContentLength).toBeGreaterThan(100);

  const denied = { name: 'AccessDenied' };
  await expect(bob.send(new GetObjectCommand(other))).rejects.toMatchObject(denied);
  // The file of one table below the id of another one.
  const [id] = file.Key.split('/');
  await expect(bob.send(new GetObjectCommand({ ...other, Key: other.Key.replace(/^[^/]+/, id!) }))).rejects.toMatchObject(denied);
  await expect(bob.send(new PutObjectCommand({ ...file, Body: 'x' }))).rejects.toMatchObject(denied);
  await expect(bob.send(new ListObjectsV2Command({ Bucket: file.Bucket }))).rejects.toMatchObject(denied);
  bob.destroy();
});

test('engines that take no key from the catalogue read files with the access key itself', async () => {
  const client = s3Client('bob', odps.secretOf('bob'));
  expect((await client.send(new HeadObjectCommand(await fileOf('small')))).ContentLength).toBeGreaterThan(100);
  await expect(client.send(new GetObjectCommand(await fileOf('large')))).rejects.toMatchObject({ name: 'AccessDenied' });
  client.destroy();
});

test('what was never published can not be read', async () => {
  const { id } = (await odps.store.read(['small']))[0]!;
  await odps.pangu.writeFile(`/.odps/tables/${id}/left.parquet`, 'PAR1');
  const ann = await clientOf('ann', 'small');
  const left = new GetObjectCommand({ Bucket: 'iceberg_tables', Key: `${id}/data/${id}/left.parquet` });
  await expect(ann.send(left)).rejects.toMatchObject({ name: 'AccessDenied' });
  ann.destroy();
});
