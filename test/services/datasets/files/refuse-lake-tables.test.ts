import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OutsideObjectsError } from '../../../../services/connections/objects-contract.ts';
import { findFiles, findObjects, findOutsideObjects, findRowFiles, SharedFiles } from '../../../../services/datasets/client.ts';
import type { FileLister } from '../../../../services/datasets/files-contract.ts';
import { KuafuError } from '../../../../services/kuafu/contract.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';

const UUID = '0b5c1f0e-7d52-4f0b-9a53-1c2d3e4f5a6b';
const KEYS = Object.entries({
  'lake/delta': ['_delta_log/00000000000000000010.checkpoint.parquet', 'a.parquet', 'day=1/hour=2/b.parquet', 'day=2/c', 'notes.csv'],
  'lake/delta2': ['a.parquet'],
  'lake/hudi': ['.hoodie/hoodie.properties', '2026/01/a.parquet'],
  'lake/iceberg': [`metadata/00001-${UUID}.metadata.json`, 'data/day=1/a.parquet', 'data/b.parquet'],
  hadoop: ['metadata/v2.gz.metadata.json', 'data/a.parquet'],
  empty: ['metadata/v1.metadata.json'],
  plain: ['metadata/a.parquet', 'metadata/2026-01-01.metadata.json', 'data/a.parquet', 'data/metadata'],
  'plain/_old': ['_delta_log/00000000000000000000.json', 'a.parquet'],
  days: Array.from({ length: 10 }, (_, day) => `${day}/a.parquet`),
}).flatMap(([root, names]) => names.map((name) => `${root}/${name}`));

let cluster: PanguCluster;
let shared: string;
beforeAll(async () => {
  [cluster, shared] = await Promise.all([startPanguCluster(), mkdtemp(join(tmpdir(), 'feitian-test-lakes-'))]);
  for (const key of KEYS) {
    await cluster.pangu.writeFile(`/${key}`, '', { parents: true });
    await mkdir(dirname(join(shared, key)), { recursive: true });
    await writeFile(join(shared, key), '');
  }
});
afterAll(() => Promise.all([cluster?.stop(), rm(shared, { recursive: true })]));

/** Sees each listing, and may fail it. */
type OnList = (prefix: string) => void;

const bucket = (onList?: OnList) => ({
  async list({ prefix }: { prefix: string }) {
    onList?.(prefix);
    return { objects: KEYS.filter((key) => key.startsWith(prefix)).map((key) => ({ key, size: 1, version: '1', modifiedAtMs: 0 })) };
  },
});
const pangu = (onList?: OnList): FileLister => ({
  stat: (path) => cluster.pangu.stat(path),
  glob: (pattern, options) => cluster.pangu.glob(pattern, options),
  readdir(path) {
    onList?.(path.slice(1));
    return cluster.pangu.readdir(path);
  },
});

const STORES = {
  pangu: (pattern: string, onList?: OnList) => findRowFiles(pangu(onList), `pangu://test/${pattern}`),
  oss: (pattern: string, onList?: OnList) => findObjects(bucket(onList), `oss://b/${pattern}`, { asRows: true }),
  s3: (pattern: string, onList?: OnList) => findOutsideObjects(bucket(onList), `s3://c@g/${pattern}`, { asRows: true }),
  file: (pattern: string) => findRowFiles(new SharedFiles([shared]), `file://${shared}/${pattern}`),
};

describe.each(Object.entries(STORES))('a reader of rows in %s://', (_, find) => {
  test.each([
    ['Delta', 'lake/delta', ['', '/', '/*.parquet', '/a*', '/**', '/day=1', '/day=*/hour=2/*', '/day=2', '*/*.parquet']],
    ['Hudi', 'lake/hudi', ['', '/2026/01', '/*/*/*.parquet']],
    ['Iceberg', 'lake/iceberg', ['', '/data', '/data/*', '/data/day=1', '/**/*.parquet', '*/data/*']],
    ['Iceberg', 'hadoop', ['', '/data']],
    ['Iceberg', 'empty', ['']],
  ])('is refused the %s table %s', async (format, root, endings) => {
    for (const ending of endings) await expect(find(root + ending), ending).rejects.toThrow(new RegExp(`${format} table \\S*/${root}/,`));
  });

  test('is refused a parent of tables', async () => {
    for (const pattern of ['lake', 'lake/**/*.parquet']) await expect(find(pattern)).rejects.toThrow('Delta table');
  });

  test.each([
    ['an ordinary directory named metadata', ['plain', 'plain/data/*', 'plain/metadata']],
    ["a table's neighbours", ['lake/delta2', 'lake/*a2/*', 'lake/delta/*.csv']],
    ['a file that it names', ['lake/delta/a.parquet']],
    ["a table's metadata", ['lake/delta/_delta_log', 'lake/iceberg/metadata/*.json']],
  ])('gets %s', async (_, patterns) => {
    for (const pattern of patterns) expect(await find(pattern), pattern).not.toEqual([]);
  });
});

describe.each([
  ['pangu', new KuafuError('PermissionDenied', 'no right')],
  ['oss', new KuafuError('PermissionDenied', 'no right')],
  ['s3', new OutsideObjectsError('BucketRefused', 'AccessDenied')],
] as const)('the search for tables in %s://', (store, denial) => {
  test('lists nothing that the pattern has listed', async () => {
    for (const pattern of ['days', 'days/*/*.parquet']) {
      const listed: string[] = [];
      await STORES[store](pattern, (prefix) => listed.push(prefix.replace(/\/$/, '')));
      expect(listed.filter((prefix) => prefix !== 'days')).toEqual(['_delta_log', '.hoodie', 'metadata']);
    }
  });

  test('needs no right on a parent, but does not ignore an outage', async () => {
    const failAbove = (error: Error) => (prefix: string) => {
      if (!prefix.startsWith('days')) throw error;
    };
    expect(await STORES[store]('days', failAbove(denial))).toHaveLength(10);
    await expect(STORES[store]('days', failAbove(new KuafuError('Unavailable', 'down')))).rejects.toThrow('down');
  });
});

test("a table's files can be found as files", async () => {
  expect(await findFiles(cluster.pangu, '/lake/hudi')).toHaveLength(2);
  expect(await findObjects(bucket(), 'oss://b/lake/hudi')).toHaveLength(2);
});
