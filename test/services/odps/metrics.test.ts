import pg from 'pg';
import { Registry } from 'prom-client';
import { beforeEach, expect, test } from 'vitest';
import { createMetrics, type Metrics } from '../../../services/base/metrics.ts';
import type { Storage } from '../../../services/datasets/client.ts';
import { SqlError } from '../../../services/odps/contract.ts';
import { countReads } from '../../../services/odps/count-reads.ts';
import { measureQueries } from '../../../services/odps/measure-queries.ts';
import { ODPS_METRICS } from '../../../services/odps/metrics.ts';
import { reportUse } from '../../../services/odps/report-use.ts';
import { openServer } from './postgres/open-server.ts';

let metrics: Metrics<typeof ODPS_METRICS>;
beforeEach(() => {
  metrics = createMetrics(ODPS_METRICS, new Registry());
});

const valuesOf = async (metric: { get(): Promise<{ values: { labels: object; value: number }[] }> }): Promise<Record<string, number>> =>
  Object.fromEntries((await metric.get()).values.map(({ labels, value }) => [Object.values(labels).join(), value]));

test('queries count by their result, each run of a prepared one, and no question about the catalogue', async () => {
  const server = await openServer({ measure: measureQueries(metrics) });
  const client = new pg.Client({ connectionString: server.url });
  await client.connect();
  for (const id of [1, 2]) await client.query({ name: 'one', text: 'select name from games where id = $1', values: [id] });
  await client.query('select * from pg_class');
  await client.query('selec 1').catch(() => {});
  await client.query("set statement_timeout = '20ms'");
  await client.query('select count(*) from range(10000000) a, range(10000000) b where a.range * b.range % 7 = 3').catch(() => {});
  expect(await valuesOf(metrics.queries)).toEqual({ Internal: 0, done: 2, InvalidSql: 1, Cancelled: 1 });
  expect(await valuesOf(metrics.running)).toEqual({ '': 0 });
  await client.end();
  await server.close();
});

test('an error that is none of the user is internal', async () => {
  const measure = measureQueries(metrics);
  await expect(measure(() => Promise.reject(new Error('no connection')))).rejects.toThrow();
  const query = await measure(async () => ({ run: () => Promise.reject(new SqlError('TooLarge', 'it has 5 GiB')) }));
  await expect(query.run()).rejects.toThrow();
  expect(await valuesOf(metrics.queries)).toEqual({ Internal: 1, TooLarge: 1 });
});

test('reads of files and objects are counted in bytes', async () => {
  class File {
    readonly #bytes = Buffer.from('abc');
    read = async (position: number, length: number): Promise<Buffer> => this.#bytes.subarray(position, position + length);
    size = (): number => this.#bytes.length;
  }
  const files = { open: () => new File() };
  let bytes = 0;
  const storage = countReads(
    { pangu: { ...files, open: async () => new File() }, objects: async () => files } as unknown as Storage,
    (read) => {
      bytes += read;
    },
  );
  const file = await storage.pangu.open('/a', 'r');
  expect([String(await file.read(0, 2)), (file as unknown as File).size()]).toEqual(['ab', 3]);
  await (await storage.objects()).open('oss://a/b', '1').read(0, 9);
  expect(bytes).toBe(5);
});

test('what is used is told as a share of what is allowed', async () => {
  const postgres = { clients: { connected: 50, max: 200 } };
  const engine = { used: async () => ({ memoryBytes: 3 * 2 ** 20, diskBytes: 0 }) };
  const end = reportUse(metrics, { postgres, engine, memoryMiB: 4, spillMiB: 64 });
  expect(await valuesOf(metrics.usedShare)).toEqual({ memory: 0.75, disk: 0, connections: 0.25 });
  expect(await valuesOf(metrics.clients)).toEqual({ '': 50 });
  end();
});
