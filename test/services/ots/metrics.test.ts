import { sql } from 'drizzle-orm';
import { Registry } from 'prom-client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLogger } from '../../../services/base/log.ts';
import { type FrontendMetrics, reportMetrics } from '../../../services/ots/report-metrics.ts';
import { insertTask } from '../../../services/ots/store/tasks.ts';
import { type FrontendUnderTest, withFrontend } from './frontend-under-test.ts';

const registry = new Registry();
let ots: FrontendUnderTest;
let watched: FrontendMetrics;

const TableName = 'carts';
const nowS = Math.floor(Date.now() / 1_000);
const scrape = async (): Promise<string[]> => (await registry.metrics()).split('\n').filter((line) => line.startsWith('feitian_ots_'));

beforeAll(async () => {
  ots = await withFrontend();
  watched = reportMetrics(ots.front.store, silentLogger, registry);
  for (const name of [TableName, 'empty'])
    await ots.client.createTable({
      TableName: name,
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      BillingMode: 'PAY_PER_REQUEST',
    });
  for (const [id, until] of Object.entries({ ann: nowS - 100, bob: nowS - 900, eve: nowS + 900, never: 0 }))
    await ots.client.putItem({ TableName, Item: { id: { S: id }, until: { N: String(until) } } });
});
afterAll(async () => {
  watched.stop();
  await ots.close();
});

test('each table has its items and bytes, also an empty one', async () => {
  const { TableSizeBytes } = (await ots.client.describeTable({ TableName })).Table!;
  expect(await scrape()).toEqual(
    expect.arrayContaining([
      'feitian_ots_table_items{table="carts"} 4',
      `feitian_ots_table_bytes{table="carts"} ${TableSizeBytes}`,
      'feitian_ots_table_items{table="empty"} 0',
    ]),
  );
});

test('an index that is not filled and items that are due show until their work is done', async () => {
  await ots.client.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'until', Enabled: true } });
  expect(await scrape()).toContain('feitian_ots_index_unfilled{table="carts",index="time to live"} 1');
  await ots.work('addIndex', { table: TableName });
  expect(await scrape()).toContain('feitian_ots_index_unfilled{table="carts",index="time to live"} 0');
  expect(await scrape()).toContain(`feitian_ots_oldest_expired_timestamp_seconds{table="carts"} ${nowS - 900}`);
  await ots.work('expire', { table: TableName });
  expect((await scrape()).join()).not.toContain('oldest_expired');
  expect(await scrape()).toContain('feitian_ots_table_items{table="carts"} 2');
});

test('open tasks are counted by kind', async () => {
  await insertTask(ots.front.store.db, 'one', 'export', {});
  expect(await scrape()).toEqual(
    expect.arrayContaining(['feitian_ots_open_tasks{kind="export"} 1', 'feitian_ots_open_tasks{kind="import"} 0']),
  );
});

test('while Postgres hangs or is away, a scrape has the counters and no figures of tables', async () => {
  watched.countThrottled({ kind: 'table', name: TableName, reads: 1, writes: null });
  const expectOnlyCounters = async (): Promise<void> => {
    const lines = await scrape();
    expect(lines).toContain('feitian_ots_limited_requests_total{kind="table",name="carts"} 1');
    expect(lines.join()).not.toContain('table_items');
  };
  await ots.front.store.db.transaction(async (tx) => {
    await tx.execute(sql`lock table ots.usage`);
    await expectOnlyCounters();
  });
  expect(await scrape()).toContain('feitian_ots_table_items{table="carts"} 2');
  await ots.postgres.kill();
  await expectOnlyCounters();
  await ots.postgres.start();
  await expect.poll(scrape).toContain('feitian_ots_table_items{table="carts"} 2');
});
