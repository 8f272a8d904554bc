/** Indexes, time to live, streams and limits: what changes a table while it is used. */
import { sql } from 'drizzle-orm';
import { afterAll, describe, expect, it } from 'vitest';
import { rows } from '../../../services/base/database.ts';
import { startPendingWork } from '../../../services/ots/background/start-work.ts';
import { setLimit } from '../../../services/ots/ops/limits.ts';
import { RequestLimits } from '../../../services/ots/request-limits.ts';
import { sweep } from '../../../services/ots/store/sweep.ts';
import { insertTask, listTasks, updateTask } from '../../../services/ots/store/tasks.ts';
import { eventually } from '../../helpers/eventually.ts';
import { ManualClock } from '../../helpers/manual-clock.ts';
import { clientsOf, openFrontend, withFrontend } from './frontend-under-test.ts';
import { typesOf } from './peer/random-calls.ts';
import type { Json } from './plain-client.ts';
import { allItems, followStream, indexOf, putAll, tableOf, times, WITH_STREAM } from './tables-for-tests.ts';

const first = await withFrontend();
const second = await openFrontend(first.postgres.url);
const { client, streams } = first;
const { db } = first.front.store;
afterAll(() => second.close().then(first.close));

const DAY_MS = 86_400_000;
const keyOf = (id: number | string) => ({ id: { S: `${id}` } });
const create = (...args: Parameters<typeof tableOf>) => client.createTable(tableOf(...args)).then(() => args[0]);
const idsOf = (items: Json[]): string[] => items.map(({ id }) => id.S).sort();
const scan = (TableName: string, IndexName?: string) => allItems((start) => client.scan({ TableName, IndexName, ...start }));
const addIndex = (TableName: string) =>
  client.updateTable({
    TableName,
    AttributeDefinitions: typesOf({ g: 'S' }) as Json,
    GlobalSecondaryIndexUpdates: [{ Create: indexOf('by-g', 'g') }],
  });

async function wantedWork(): Promise<string[]> {
  const started: string[] = [];
  await startPendingWork(first.front, async () => ({ startOtsWork: async (kind, { table }) => void started.push(`${kind} ${table}`) }));
  return started;
}

describe('indexes', () => {
  it('an index that is added while items come, change and go has exactly the items with its key', async () => {
    const TableName = await create('busy');
    await putAll(
      client,
      TableName,
      times(1_500, (i) => ({ ...keyOf(i), g: i % 10 === 0 ? { N: '1' } : { S: 'old' } })),
    );
    let [isFilled, count] = [false, 0];
    const writers = times(8, async (i) => {
      const writer = (i % 2 === 0 ? first : second).client;
      while (!isFilled) {
        const Key = keyOf((count++ * 7_919) % 2_000);
        await (count % 4 === 0
          ? writer.deleteItem({ TableName, Key })
          : writer.putItem({ TableName, Item: { ...Key, g: { S: `new ${count}` } } }));
      }
    });
    await eventually(() => expect(count).toBeGreaterThan(20));
    const { TableDescription } = await addIndex(TableName);
    expect(TableDescription!.GlobalSecondaryIndexes).toMatchObject([{ IndexStatus: 'CREATING', Backfilling: true }]);
    await expect(scan(TableName, 'by-g')).rejects.toThrow('Cannot read from backfilling global secondary index');
    expect(await wantedWork()).toEqual(['addIndex busy']);
    // Two at once, as after a step that was taken for lost.
    await Promise.all([first, second].map((front) => front.work('addIndex', { table: TableName })));
    isFilled = true;
    await Promise.all(writers);

    const [items, indexed] = [await scan(TableName), await scan(TableName, 'by-g')];
    expect(idsOf(indexed)).toEqual(idsOf(items.filter(({ g }) => g.S !== undefined)));
    expect((await client.describeTable({ TableName })).Table).toMatchObject({
      ItemCount: items.length,
      GlobalSecondaryIndexes: [{ IndexStatus: 'ACTIVE', ItemCount: indexed.length }],
    });
    expect(await wantedWork()).toEqual([]);
  });

  it('a new index and a new table have nothing of deleted ones with their names, whose rows are then removed', async () => {
    const TableName = await create('again');
    await addIndex(TableName);
    await putAll(
      client,
      TableName,
      times(2_100, (i) => ({ ...keyOf(i), g: { S: 'x' } })),
    );
    const { id } = (await first.front.store.findTable(TableName))!;
    const rowsIn = async (table: string) => (await rows(db, sql`select 1 from ots.${sql.raw(table)} where table_id = ${id}`)).length;

    await client.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'by-g' } }] });
    await client.putItem({ TableName, Item: keyOf(0) });
    await addIndex(TableName);
    await first.work('addIndex', { table: TableName });
    await sweep(db, Date.now());
    expect([(await scan(TableName, 'by-g')).length, await rowsIn('entries'), await rowsIn('items')]).toEqual([2_099, 2_099, 2_100]);

    await client.deleteTable({ TableName });
    await expect(second.client.getItem({ TableName, Key: keyOf(1) })).rejects.toMatchObject({ name: 'ResourceNotFoundException' });
    await create(TableName);
    await client.putItem({ TableName, Item: keyOf('new') });
    await sweep(db, Date.now());
    expect(await scan(TableName)).toEqual([keyOf('new')]);
    expect(await Promise.all(['items', 'entries', 'usage', 'leftovers'].map(rowsIn))).toEqual([0, 0, 0, 0]);
  });
});

describe('time to live', () => {
  const enable = (TableName: string) =>
    client.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'ends', Enabled: true } });
  const inSeconds = (seconds: number) => ({ N: `${Math.floor(Date.now() / 1_000) + seconds}` });

  it("removes only items whose time has passed, and marks these deletions as the service's (scylladb#11523)", async () => {
    const TableName = await create('sessions', undefined, WITH_STREAM);
    const ends = {
      due: inSeconds(-1),
      later: inSeconds(600),
      zero: { N: '0' },
      milliseconds: { N: `${Date.now()}` },
      text: { S: '1' },
      own: inSeconds(-1),
    };
    await putAll(
      client,
      TableName,
      Object.entries(ends).map(([id, value]) => ({ ...keyOf(id), ends: value })),
    );
    const stream = await followStream(first, TableName);
    await stream.next();
    await enable(TableName);
    const status = async () => (await client.describeTimeToLive({ TableName })).TimeToLiveDescription!.TimeToLiveStatus;
    expect(await status()).toBe('ENABLING');
    await first.work('addIndex', { table: TableName });
    expect([await status(), await wantedWork()]).toEqual(['ENABLED', ['expire sessions']]);

    await client.deleteItem({ TableName, Key: keyOf('own') });
    expect(await first.work('expire', { table: TableName })).toMatchObject({ objects: 1 });
    expect(idsOf(await scan(TableName))).toEqual(['later', 'milliseconds', 'text', 'zero']);
    expect((await stream.next()).map(({ eventName, dynamodb, userIdentity }) => [eventName, dynamodb.OldImage.id.S, userIdentity])).toEqual(
      [
        ['REMOVE', 'own', undefined],
        ['REMOVE', 'due', { Type: 'Service', PrincipalId: 'dynamodb.amazonaws.com' }],
      ],
    );
  });

  it('keeps an item that gets a later time while it is being removed', async () => {
    const TableName = await create('renewed');
    await enable(TableName);
    await client.putItem({ TableName, Item: { ...keyOf('a'), ends: inSeconds(-1) } });
    const { id } = (await first.front.store.findTable(TableName))!;
    const waiting = (count: number) =>
      eventually(async () =>
        expect(await rows(db, sql`select 1 from pg_stat_activity where wait_event_type = 'Lock'`)).toHaveLength(count),
      );
    // While the item is locked, first the renewal and then the removal queue up for it.
    const both = await db.transaction(async (tx) => {
      await tx.execute(sql`select 1 from ots.items where table_id = ${id} for update`);
      const renewal = second.client.putItem({ TableName, Item: { ...keyOf('a'), ends: inSeconds(600) } });
      await waiting(1);
      const removal = first.work('expire', { table: TableName });
      await waiting(2);
      return [renewal, removal];
    });
    expect((await Promise.all(both))[1]).toMatchObject({ objects: 0 });
    expect(idsOf(await scan(TableName))).toEqual(['a']);
  });

  it('the tokens of transactions are removed after their time', async () => {
    const TableName = await create('with-token');
    await client.transactWriteItems({ TransactItems: [{ Put: { TableName, Item: keyOf(1) } }] });
    const tokensAfter = async (ms: number) =>
      sweep(db, Date.now() + ms).then(() => rows(db, sql`select 1 from ots.items where table_id = 0`));
    expect([(await tokensAfter(0)).length, (await tokensAfter(601_000)).length]).toEqual([1, 0]);
  });
});

describe('streams', () => {
  it('a stream goes on after its last record (scylladb#6942)', async () => {
    const TableName = await create('followed', undefined, WITH_STREAM);
    const stream = await followStream(first, TableName);
    await client.putItem({ TableName, Item: keyOf('a') });
    const [last] = await stream.next();
    expect([await stream.next(), await stream.next()]).toEqual([[], []]);
    const { ShardIterator } = await streams.getShardIterator({
      ...stream.shard,
      ShardIteratorType: 'AFTER_SEQUENCE_NUMBER',
      SequenceNumber: last.dynamodb.SequenceNumber,
    });
    // A write that changes nothing has no record.
    for (const Item of [keyOf('a'), { ...keyOf('a'), n: { N: '1' } }]) await client.putItem({ TableName, Item });
    const records = await stream.next();
    expect(records).toMatchObject([{ eventName: 'MODIFY', dynamodb: { OldImage: keyOf('a'), NewImage: { n: { N: '1' } } } }]);
    expect((await streams.getRecords({ ShardIterator })).Records).toEqual(records);
    await expect(clientsOf(first.endpoint, 'followed.write').streams.getRecords({ ShardIterator })).rejects.toMatchObject({
      name: 'AccessDeniedException',
    });
  });

  it('a reader beside many writers on two frontends gets every change once, in the order of each item', async () => {
    const TableName = await create('counted', undefined, WITH_STREAM);
    const stream = await followStream(first, TableName);
    const writers = times(16, async (i) => {
      const add = { TableName, Key: keyOf(i % 8), UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': { N: '1' } } };
      for (let round = 0; round < 20; round++) await (i < 8 ? first : second).client.updateItem(add);
    });
    const seen = times(8, (): number[] => []);
    const reading = eventually(async () => {
      for (const { dynamodb } of await stream.next()) seen[Number(dynamodb.Keys.id.S)]!.push(Number(dynamodb.NewImage.n.N));
      expect(seen.flat()).toHaveLength(320);
    });
    await Promise.all([...writers, reading]);
    expect(seen).toEqual(times(8, () => times(40, (i) => i + 1)));
  });

  it('the stream of a deleted table can be read to its end, and is gone a day later', async () => {
    const TableName = await create('ended', undefined, WITH_STREAM);
    const stream = await followStream(first, TableName);
    await client.putItem({ TableName, Item: keyOf('a') });
    await client.deleteTable({ TableName });
    await sweep(db, Date.now() + DAY_MS - 60_000);
    expect([(await stream.next()).length, stream.isClosed()]).toEqual([1, true]);
    await sweep(db, Date.now() + DAY_MS + 60_000);
    expect((await streams.listStreams({ TableName })).Streams).toEqual([]);
  });

  it('a reader that is more than a day behind learns that it has missed records', async () => {
    const TableName = await create('trimmed', undefined, WITH_STREAM);
    const late = await followStream(first, TableName);
    await client.putItem({ TableName, Item: keyOf('a') });
    await sweep(db, Date.now() + DAY_MS + 60_000);
    await client.putItem({ TableName, Item: keyOf('b') });
    await expect(late.next()).rejects.toMatchObject({ name: 'TrimmedDataAccessException' });
    expect(await (await followStream(first, TableName)).next()).toMatchObject([{ dynamodb: { Keys: keyOf('b') } }]);
  });

  it('a reader learns that its records were undone by a restore of the database, however many follow', async () => {
    const TableName = await create('undone', undefined, WITH_STREAM);
    const [ahead, behind] = [await followStream(first, TableName), await followStream(first, TableName)];
    const put = async (...ids: string[]) => {
      for (const id of ids) await client.putItem({ TableName, Item: keyOf(id) });
    };
    await put('kept');
    const [kept] = await behind.next();
    const [was] = await rows<{ id: number; last: number }>(db, sql`select id, last from ots.streams where table_name = ${TableName}`);
    await put('undone');
    const [, undone] = await ahead.next();
    await db.execute(sql`delete from ots.records where stream_id = ${was!.id} and sequence > ${was!.last}`);
    await db.execute(sql`update ots.streams set last = ${was!.last} where id = ${was!.id}`);
    await put('a', 'b');

    const lost = { name: 'TrimmedDataAccessException', message: expect.stringContaining('restored') };
    const from = async (ShardIteratorType: Json, { dynamodb: { SequenceNumber } }: Json) => {
      const { ShardIterator } = await streams.getShardIterator({ ...ahead.shard, ShardIteratorType, SequenceNumber });
      return (await streams.getRecords({ ShardIterator })).Records!.map(({ dynamodb }) => dynamodb!.Keys!.id!.S);
    };
    await expect(ahead.next()).rejects.toMatchObject(lost);
    for (const type of ['AT_SEQUENCE_NUMBER', 'AFTER_SEQUENCE_NUMBER']) await expect(from(type, undone)).rejects.toMatchObject(lost);
    const [a] = await behind.next();
    expect(await from('AT_SEQUENCE_NUMBER', kept)).toEqual(['kept', 'a', 'b']);
    expect(await from('AT_SEQUENCE_NUMBER', a)).toEqual(['a', 'b']);
  });
});

it('limits refuse what goes beyond them, by table and by key, until time has passed', async () => {
  const clock = new ManualClock();
  const limited = await openFrontend(first.postgres.url, { limits: new RequestLimits(db, clock, () => {}) });
  const TableName = await create('limited');
  const call = { ...limited.front, action: 'SetLimit', caller: { name: 'test', may: () => true } };
  await setLimit(call, { kind: 'table', name: TableName, reads: null, writes: 2 });
  await setLimit(call, { kind: 'key', name: 'limited.read', reads: 1, writes: null });
  const outcomes = async (count: number, send: () => Promise<unknown>): Promise<string[]> =>
    (
      await Promise.all(
        times(count, () =>
          send().then(
            () => 'ok',
            ({ name }) => name,
          ),
        ),
      )
    ).sort();
  const put = () => limited.client.putItem({ TableName, Item: keyOf(1) });
  const getAs = (key: string) => () => clientsOf(limited.endpoint, key).client.getItem({ TableName, Key: keyOf(1) });

  expect(await outcomes(3, put)).toEqual(['ProvisionedThroughputExceededException', 'ok', 'ok']);
  expect(await outcomes(2, getAs('limited.read'))).toEqual(['RequestLimitExceeded', 'ok']);
  expect(await outcomes(3, getAs('admin'))).toEqual(['ok', 'ok', 'ok']);
  await clock.advance(500);
  expect(await outcomes(2, put)).toEqual(['ProvisionedThroughputExceededException', 'ok']);
  await limited.close();
});

it('the record of a task stays for 90 days after its end', async () => {
  for (const id of ['ended', 'open']) await insertTask(db, id, 'export', {});
  await updateTask(db, 'ended', { ends: true });
  const keptAfter = (days: number) => sweep(db, Date.now() + days * DAY_MS).then(() => listTasks(db, 'export'));
  expect([await keptAfter(89), await keptAfter(91)]).toMatchObject([[{}, {}], [{ id: 'open' }]]);
});
