/** Tables that the formats' own libraries have written are refused, and the job in the refusal reads them. */
import { readFile } from 'node:fs/promises';
import { S3 } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { secretsClient } from '../../../services/secrets/client.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';

/** In each table, one row is updated and one deleted. */
const WRITER = `
import pyarrow
from deltalake import DeltaTable, write_deltalake
from pyiceberg.catalog import load_catalog

def write(out):
    rows = pyarrow.table({'id': [1, 2, 3], 'amount': [10, 20, 30]})
    write_deltalake(out / 'Delta', rows, partition_by='id')
    DeltaTable(out / 'Delta').update({'amount': '11'}, predicate='id = 1')
    DeltaTable(out / 'Delta').delete('id = 2')
    catalog = load_catalog('test', type='sql', uri='sqlite:///:memory:')
    catalog.create_namespace('shop')
    table = catalog.create_table('shop.orders', rows.schema, location=(out / 'Iceberg').resolve().as_uri())
    table.append(rows)
    table.overwrite(pyarrow.table({'id': [1], 'amount': [11]}), 'id = 1')
    table.delete('id = 2')
`;

/**
 * The same rows and changes, written by Spark 4.0.1 with Delta Lake 4.0.0 and `delta.enableDeletionVectors`. The first file still has all three rows.
 */
const WITH_VECTORS = new URL('../../fixtures/delta-deletion-vectors.tgz', import.meta.url);

describe.skipIf(lacks('python3'))('a table in a lake', { timeout: 600_000 }, () => {
  let cluster: TestCluster;
  const { run, fail, sql } = shortJobs(() => cluster);

  beforeAll(async () => {
    cluster = await openCluster({ nodes: 1, monitoring: false, cpuPerNode: 2, memoryMiBPerNode: 4_096 });
    await run(
      { write: { run: { python: 'writer.py#write' }, output: { files: '/lake' } } },
      { files: { 'writer.py': WRITER }, requirements: ['deltalake', 'pyiceberg[sql-sqlite]'] },
    );
    await cluster.pangu.writeFile('/vectors.tgz', await readFile(WITH_VECTORS));
    await run({
      unpack: {
        run: sh('mkdir -p table && tar -xzf vectors.tgz -C table'),
        inputs: { archive: { files: '/vectors.tgz', at: 'vectors.tgz' } },
        output: { files: '/vectors', at: 'table' },
      },
    });
    const { endpoint, region } = cluster.cluster.info.oss!;
    const credentials = JSON.parse(await readFile(clusterLayoutOf(cluster.dir).s3KeyFile, 'utf8'));
    const url = `s3://${credentials.accessKeyId}:${credentials.secretAccessKey}@copy/lake?endpoint=${endpoint}&region=${region}`;
    await secretsClient(cluster.kuafu, 'local').setConnection({ group: 'default', name: 'outside', url });
    const s3 = new S3({ endpoint, region, credentials });
    await s3.createBucket({ Bucket: 'copy' });
    for (const { path } of await cluster.pangu.glob('/lake/**'))
      await s3.putObject({ Bucket: 'copy', Key: path.slice(1), Body: await cluster.pangu.readFile(path) });
  }, 600_000);
  afterAll(() => cluster?.stop());

  it.each([
    ['Delta', 'pangu://local/lake/Delta'],
    ['Delta', 'oss://copy/lake/Delta/id=1'],
    ['Delta', 'pangu://local/vectors'],
    ['Iceberg', 'pangu://local/lake/Iceberg/data/*.parquet'],
    ['Iceberg', { connection: 'outside', path: 'Iceberg/data' }],
  ])('is refused as %s in %j, with a function that gives its live rows', async (format, input) => {
    if (typeof input === 'string') await expect(sql(`from '${input}'`)).rejects.toThrow(`${format} table`);
    const { message } = await fail({ all: query('from input', { input, output: '/never' }) });
    expect(message).toContain(`${format} table`);
    const [, document, code] = message.split('\n\n');
    const { tasks, requirements } = parse(document!);
    await sql('drop table if exists live');
    await run({ live: { ...tasks.live, output: { table: 'live' } } }, { requirements, files: { 'lake.py': code } });
    expect((await sql("select id || ':' || amount from live order by id")).flat()).toEqual(['1:11', '3:30']);
  });

  it('can be copied, and handed to a program as files', async () => {
    const from = { filePattern: 'pangu://local/lake/Delta' };
    const pipes = [
      { source: from, destination: { accessPoint: 'copy:input' } },
      { source: { accessPoint: 'copy:output' }, destination: { filePattern: 'pangu://local/copied' } },
    ];
    await run({ copy: { run: { operator: 'copy' } } }, { pipes });
    await expect(sql("from 'pangu://local/copied'")).rejects.toThrow('Delta table');
    await run({ count: { run: sh('wc -c'), input: { path: '/lake/Delta', format: 'file' }, output: '/sizes' } });
  });
});
