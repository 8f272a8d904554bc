import { afterAll, expect, it } from 'vitest';
import { eventually } from '../../helpers/eventually.ts';
import { withFrontendProcesses } from './frontend-processes.ts';
import type { Json } from './plain-client.ts';
import { allItems, indexOf, tableOf, times, WITH_STREAM } from './tables-for-tests.ts';

const stage = await withFrontendProcesses();
const [first, second] = await Promise.all([stage.startFront(), stage.startFront()]);
afterAll(stage.stop);

const INDEXED = { attributes: { n: 'N' }, GlobalSecondaryIndexes: [indexOf('by-n', 'n')], ...WITH_STREAM };
const adding = (TableName: string, S: string) => ({
  TableName,
  Key: { id: { S } },
  UpdateExpression: 'ADD n :one',
  ExpressionAttributeValues: { ':one': { N: '1' } },
});

/** The counter of each item, as the table, the index and the stream have it. */
async function counters(TableName: string): Promise<Record<'table' | 'index' | 'stream', Record<string, number>>> {
  const byId = (items: Json[]) => Object.fromEntries(items.map(({ id, n }) => [id.S, Number(n.N)]));
  const { ItemCount, LatestStreamArn: StreamArn } = (await second.call('DescribeTable', { TableName })).Table;
  const items = await allItems((start) => second.call('Scan', { TableName, ...start }));
  expect(ItemCount).toBe(items.length);
  const indexed = await allItems((start) => second.call('Scan', { TableName, IndexName: 'by-n', ...start }));
  expect(indexed).toHaveLength(items.length);
  const found = await Promise.all(
    [...new Set(items.map(({ n }) => n.N))].map((N) =>
      allItems((start) =>
        second.call('Query', {
          TableName,
          IndexName: 'by-n',
          KeyConditionExpression: 'n = :n',
          ExpressionAttributeValues: { ':n': { N } },
          ...start,
        }),
      ),
    ),
  );
  const { ShardId } = (await second.call('DescribeStream', { StreamArn })).StreamDescription.Shards[0];
  let { ShardIterator } = await second.call('GetShardIterator', { StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
  const stream: Record<string, number> = {};
  for (;;) {
    const { Records, NextShardIterator } = await second.call('GetRecords', { ShardIterator });
    if (Records.length === 0) return { table: byId(items), index: byId(found.flat()), stream };
    for (const { dynamodb } of Records) stream[dynamodb.Keys.id.S] = (stream[dynamodb.Keys.id.S] ?? 0) + 1;
    ShardIterator = NextShardIterator;
  }
}

it.each([
  ['between the item and its entries', 'ots.write.items-stored', 1],
  ['after the commit, before its answer', 'ots.write.committed', 2],
])('index entries and stream are complete after a kill %s (extenddb#125)', async (_when, point, n) => {
  await first.call('CreateTable', tableOf(point, undefined, INDEXED));
  await first.call('UpdateItem', adding(point, 'a'));
  const TransactItems = [{ Update: adding(point, 'a') }];
  const { stopped } = await first.process.stopAt(point);
  const cut = first.call('TransactWriteItems', { TransactItems, ClientRequestToken: point }).catch(() => 'cut');
  await stopped;
  await first.process.kill();
  expect(await cut).toBe('cut');
  expect(await counters(point)).toEqual({ table: { a: n }, index: { a: n }, stream: { a: n } });
  // The client tries again, as SDKs do.
  expect(await second.call('TransactWriteItems', { TransactItems, ClientRequestToken: point })).toEqual({});
  expect((await counters(point)).table).toEqual({ a: 2 });
  await first.start();
});

it('a frontend that hangs in a write does not keep its items locked', async () => {
  await first.call('CreateTable', tableOf('hung', undefined, INDEXED));
  const { stopped } = await first.process.stopAt('ots.write.items-stored');
  const hung = first.call('UpdateItem', adding('hung', 'a'));
  await stopped;
  expect(await second.call('UpdateItem', adding('hung', 'a'))).toEqual({});
  first.process.child.kill('SIGCONT');
  const n = (await hung).__type ? 1 : 2;
  expect(await counters('hung')).toEqual({ table: { a: n }, index: { a: n }, stream: { a: n } });
});

it('64 writers lose nothing that was acknowledged, and nothing counts twice, while frontends and Postgres are killed', async () => {
  const TableName = 'killed';
  await first.call('CreateTable', tableOf(TableName, undefined, INDEXED));
  const [acknowledged, unknown] = [times(16, () => 0), times(16, () => 0)];
  const errors = new Set<string>();
  let isOver = false;
  const writers = times(64, async (i) => {
    const front = i % 3 === 0 ? first : second;
    while (!isOver) {
      const { __type } = await front.call('UpdateItem', adding(TableName, `${i % 16}`)).catch(() => ({ __type: '#cut' }));
      const error = __type?.split('#')[1];
      if (!error) acknowledged[i % 16]!++;
      else {
        errors.add(error);
        // ServiceUnavailable promises that nothing was written.
        if (error !== 'ServiceUnavailable') unknown[i % 16]!++;
        await eventually(async () => expect(isOver || (await front.call('ListTables', {})).TableNames).toBeTruthy());
      }
    }
  });
  const total = () => acknowledged.reduce((sum, each) => sum + each);
  const progress = (from = total()) => eventually(() => expect(total()).toBeGreaterThan(from + 300));
  for (const front of [first, second]) {
    await progress();
    await front.process.kill();
    await front.start();
    await progress();
    await stage.postgres.kill();
    await stage.postgres.start();
  }
  await progress();
  isOver = true;
  await Promise.all(writers);

  const { table, index, stream } = await eventually(() => counters(TableName));
  expect({ index, stream }).toEqual({ index: table, stream: table });
  for (const [id, count] of acknowledged.entries()) {
    expect(table[id]).toBeGreaterThanOrEqual(count);
    expect(table[id]).toBeLessThanOrEqual(count + unknown[id]!);
  }
  expect(['cut', 'ServiceUnavailable', 'InternalServerError']).toEqual(expect.arrayContaining([...errors]));
});
