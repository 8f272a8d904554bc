import { execFile, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { CreateBucketCommand, GetObjectCommand, ListObjectsV2Command, PutObjectCommand } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { lacks } from '../../helpers/requirements.ts';
import { type OssUnderTest, REGION, startOss } from './oss-under-test.ts';

/** The host's own AWS settings must not apply to this server. */
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('AWS_')));
const run = (program: string, args: readonly string[], more: Record<string, string> = {}) =>
  promisify(execFile)(program, args, { env: { ...env, ...more } });

/** XML cannot hold the second last one, and no path could have the first three. */
const KEYS = [
  '/begins with a slash',
  'two//slashes/',
  '../not/../a path/.',
  'a b+c%20d%2Fe&f=g?h#i',
  '<a>"quoted" & \'more\'</a>',
  '飞天/ä/🚀',
  'e\u0301 is not \u00e9',
  'with\u0001control\u001f characters\n',
  'x'.repeat(1_024),
];
const FILES = 120;

let oss: OssUnderTest;
let scratch: string;
beforeAll(async () => {
  [oss, scratch] = await Promise.all([startOss(), mkdtemp(join(tmpdir(), 'feitian-test-clients-'))]);
  const client = oss.client();
  for (const bucket of ['odd', 'python', 'rclone', 's3cmd']) await client.send(new CreateBucketCommand({ Bucket: bucket }));
}, 60_000);
afterAll(async () => {
  await oss?.stop();
  await rm(scratch, { recursive: true, force: true });
});

/** A directory with small files in several directories, some of them with unusual names. */
async function makeFiles(name: string): Promise<string> {
  const directory = join(scratch, name);
  for (let i = 0; i < FILES; i++) {
    const below = join(directory, `part ${i % 5}`, i % 2 ? 'ä+%20' : '.');
    await mkdir(below, { recursive: true });
    await writeFile(join(below, `file ${i}.txt`), `${name} ${i}`.repeat(i));
  }
  await writeFile(join(directory, 'large'), randomBytes(12_000_000));
  return directory;
}

async function contentsOf(directory: string): Promise<Record<string, string>> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(
    await Promise.all(files.map(async (file) => [file.slice(directory.length), (await readFile(file)).toString('base64')])),
  );
}

test('the AWS SDK writes, lists and reads keys of any text', async () => {
  const client = oss.client();
  for (const Key of KEYS) await client.send(new PutObjectCommand({ Bucket: 'odd', Key, Body: Key }));
  const listed = await client.send(new ListObjectsV2Command({ Bucket: 'odd', EncodingType: 'url' }));
  const keys = listed.Contents!.map(({ Key }) => decodeURIComponent(Key!.replaceAll('+', ' ')));
  expect(keys.sort()).toEqual(KEYS.toSorted());
  for (const Key of KEYS) {
    const { Body } = await client.send(new GetObjectCommand({ Bucket: 'odd', Key }));
    expect(await Body!.transformToString()).toBe(Key);
  }
});

const hasBoto3 = spawnSync('python3', ['-c', 'import boto3']).status === 0;

test.skipIf(lacks('boto3', hasBoto3))('boto3 does the same, and goes on with an upload that was interrupted', async () => {
  const script = `
import boto3, json, os, sys
from botocore.config import Config
s3 = boto3.client('s3', endpoint_url=sys.argv[1], region_name=sys.argv[2], config=Config(s3={'addressing_style': 'path'}))
keys = json.loads(sys.argv[3])
for key in keys: s3.put_object(Bucket='python', Key=key, Body=key.encode())
listed = [o['Key'] for page in s3.get_paginator('list_objects_v2').paginate(Bucket='python', PaginationConfig={'PageSize': 2}) for o in page.get('Contents', [])]
assert sorted(listed) == sorted(keys), listed
for key in keys: assert s3.get_object(Bucket='python', Key=key)['Body'].read() == key.encode(), key

parts = [os.urandom(5 << 20), os.urandom(5 << 20), os.urandom(1000)]
def begin():
    upload = s3.create_multipart_upload(Bucket='python', Key='big')['UploadId']
    s3.upload_part(Bucket='python', Key='big', UploadId=upload, PartNumber=1, Body=parts[0])
begin()
# All that the next program knows is the key.
upload = s3.list_multipart_uploads(Bucket='python')['Uploads'][0]['UploadId']
done = {part['PartNumber'] for part in s3.list_parts(Bucket='python', Key='big', UploadId=upload)['Parts']}
for number, part in enumerate(parts, 1):
    if number not in done: s3.upload_part(Bucket='python', Key='big', UploadId=upload, PartNumber=number, Body=part)
tags = [{'PartNumber': part['PartNumber'], 'ETag': part['ETag']} for part in s3.list_parts(Bucket='python', Key='big', UploadId=upload)['Parts']]
s3.complete_multipart_upload(Bucket='python', Key='big', UploadId=upload, MultipartUpload={'Parts': tags})
assert s3.get_object(Bucket='python', Key='big')['Body'].read() == b''.join(parts)
print('done')`;
  const settings = {
    AWS_ACCESS_KEY_ID: oss.root.accessKeyId,
    AWS_SECRET_ACCESS_KEY: oss.root.secret,
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const { stdout } = await run('python3', ['-c', script, oss.endpoint, REGION, JSON.stringify(KEYS)], settings);
  expect(stdout.trim()).toBe('done');
});

describe.skipIf(lacks('rclone'))('rclone', () => {
  const rclone = (...more: string[]) => {
    const remote = `:s3,provider=Other,access_key_id=${oss.root.accessKeyId},secret_access_key=${oss.root.secret},region=${REGION},endpoint="${oss.endpoint}":`;
    return run('rclone', ['--config', '/dev/null', ...more.map((each) => each.replace('remote:', remote))]);
  };

  test('copies a directory there and back, and finds no difference', async () => {
    const [from, to] = [await makeFiles('rclone'), join(scratch, 'rclone-back')];
    await rclone('sync', from, 'remote:rclone/there');
    await rclone('check', from, 'remote:rclone/there', '--download');
    await rclone('sync', 'remote:rclone/there', to);
    expect(await contentsOf(to)).toEqual(await contentsOf(from));
  });
});

describe.skipIf(lacks('s3cmd'))('s3cmd', () => {
  const s3cmd = (...more: string[]) => {
    const host = oss.endpoint.slice('http://'.length);
    const keys = [`--access_key=${oss.root.accessKeyId}`, `--secret_key=${oss.root.secret}`, `--region=${REGION}`];
    return run('s3cmd', ['--config=/dev/null', '--no-ssl', `--host=${host}`, `--host-bucket=${host}`, ...keys, ...more]);
  };

  test('copies a directory there and back', async () => {
    const [from, to] = [await makeFiles('s3cmd'), join(scratch, 's3cmd-back')];
    await mkdir(to);
    await s3cmd('sync', `${from}/`, 's3://s3cmd/there/');
    await s3cmd('sync', 's3://s3cmd/there/', `${to}/`);
    expect(await contentsOf(to)).toEqual(await contentsOf(from));
  });
});
