import { afterAll, describe, expect, it } from 'vitest';
import { clientsOf, openFrontend, withFrontend } from './frontend-under-test.ts';
import { type Json, plainClient } from './plain-client.ts';
import { allItems, allPages, indexOf, putAll, tableOf, times } from './tables-for-tests.ts';

const first = await withFrontend();
const second = await openFrontend(first.postgres.url);
const { client } = first;
const plain = plainClient(first.endpoint);
afterAll(() => plain.close().then(second.close).then(first.close));

/** Two frontends, so that Postgres decides and not one process. */
const either = (i: number) => (i % 2 === 0 ? first : second).client;
const [ONE, Key] = [{ ':one': { N: '1' } }, { id: { S: 'a' } }];
const create = (...args: Parameters<typeof tableOf>) => client.createTable(tableOf(...args)).then(() => args[0]);

describe('many writers', () => {
  it('parallel first updates of an item all succeed (extenddb#249)', async () => {
    const TableName = await create('first-updates');
    for (const S of ['a', 'b', 'c']) {
      const update = (i: number) => ({
        TableName,
        Key: { id: { S } },
        UpdateExpression: `SET a${i} = :one`,
        ExpressionAttributeValues: ONE,
      });
      await Promise.all(times(32, (i) => either(i).updateItem(update(i))));
      expect(Object.keys((await client.getItem({ TableName, Key: { id: { S } } })).Item!)).toHaveLength(33);
    }
  });

  it('attribute_not_exists has one winner (extenddb#2)', async () => {
    const TableName = await create('one-winner');
    for (const S of ['a', 'b', 'c']) {
      const put = (i: number) => ({
        TableName,
        Item: { id: { S }, writer: { N: `${i}` } },
        ConditionExpression: 'attribute_not_exists(id)',
      });
      const results = await Promise.all(
        times(32, (i) =>
          either(i)
            .putItem(put(i))
            .then(
              () => 'won',
              ({ name }) => name,
            ),
        ),
      );
      expect(results.toSorted()).toEqual([...times(31, () => 'ConditionalCheckFailedException'), 'won']);
      expect((await client.getItem({ TableName, Key: { id: { S } } })).Item!.writer).toEqual({ N: `${results.indexOf('won')}` });
    }
  });

  it('64 writers lose no update, and each sees a number of its own', async () => {
    const TableName = await create('counter');
    const add = { TableName, Key, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: ONE, ReturnValues: 'UPDATED_NEW' } as const;
    const seen: number[] = [];
    const write = async (i: number) => {
      for (let round = 0; round < 10; round++) seen.push(Number((await either(i).updateItem(add)).Attributes!.n!.N));
    };
    await Promise.all(times(64, write));
    expect(seen.sort((a, b) => a - b)).toEqual(times(640, (i) => i + 1));
  });

  it('a repeated ClientRequestToken runs once, also at the same time on two frontends (floci#799)', async () => {
    const TableName = await create('tokens');
    const adding = (N: string) => ({
      ClientRequestToken: 'once',
      TransactItems: [{ Update: { TableName, Key, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': { N } } } }],
    });
    await Promise.all(times(8, (i) => either(i).transactWriteItems(adding('1'))));
    await expect(client.transactWriteItems(adding('2'))).rejects.toMatchObject({ name: 'IdempotentParameterMismatchException' });
    expect((await client.getItem({ TableName, Key })).Item!.n).toEqual({ N: '1' });

    const later = await openFrontend(first.postgres.url, { nowMs: () => Date.now() + 601_000 });
    await later.client.transactWriteItems(adding('2')).finally(later.close);
    expect((await client.getItem({ TableName, Key })).Item!.n).toEqual({ N: '3' });
  });

  it('transactions in opposite orders keep a sum, and readers never see half of one', async () => {
    const TableName = await create('accounts');
    const keys = times(4, (i) => ({ id: { S: `${i}` } }));
    await putAll(
      client,
      TableName,
      keys.map((key) => ({ ...key, n: { N: '0' } })),
    );
    const add = (at: number, N: string) => ({
      Update: { TableName, Key: keys[at % 4]!, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': { N } } },
    });
    const sums = times(100, async (i) => {
      await either(i).transactWriteItems({ TransactItems: [add(i, `${i}`), add(i + 1 + (i % 3), `${-i}`)] });
      const { Responses } = await either(i + 1).transactGetItems({ TransactItems: keys.map((Key) => ({ Get: { TableName, Key } })) });
      return Responses!.reduce((sum, { Item }) => sum + Number(Item!.n!.N), 0);
    });
    expect(new Set(await Promise.all(sums))).toEqual(new Set([0]));
  });
});

describe('pages', () => {
  it('the second page of an index with equal sort keys goes on (extenddb#238)', async () => {
    const TableName = await create(
      'equal',
      { id: 'S' },
      { attributes: { g: 'S', r: 'N' }, GlobalSecondaryIndexes: [indexOf('by-g', 'g', 'r')] },
    );
    await putAll(
      client,
      TableName,
      times(10, (i) => ({ id: { S: `${i}` }, g: { S: 'x' }, r: { N: '1' } })),
    );
    const query = {
      TableName,
      IndexName: 'by-g',
      KeyConditionExpression: 'g = :g',
      ExpressionAttributeValues: { ':g': { S: 'x' } },
      Limit: 3,
    };
    const idsOf = async (ScanIndexForward: boolean) =>
      (await allItems((start) => client.query({ ...query, ...start, ScanIndexForward }))).map(({ id }) => id.S);
    expect((await idsOf(true)).sort()).toEqual(times(10, String));
    expect((await idsOf(false)).reverse()).toEqual(await idsOf(true));
  });

  it('Limit counts items before the filter, and an empty page has a LastEvaluatedKey (moto#3909)', async () => {
    const TableName = await create('filtered', { id: 'S', at: 'N' });
    await putAll(
      client,
      TableName,
      times(5, (i) => ({ ...Key, at: { N: `${i}` }, ...(i === 4 && { wanted: { BOOL: true } }) })),
    );
    const query = {
      TableName,
      KeyConditionExpression: 'id = :id',
      ExpressionAttributeValues: { ':id': Key.id },
      FilterExpression: 'attribute_exists(wanted)',
      Limit: 2,
    };
    const pages = await allPages((start) => client.query({ ...query, ...start }));
    expect(pages.map(({ Count, ScannedCount, LastEvaluatedKey }) => [Count, ScannedCount, LastEvaluatedKey?.at.N])).toEqual([
      [0, 2, '1'],
      [0, 2, '3'],
      [1, 1, undefined],
    ]);
  });

  it('a page ends before 1 MiB, however many items that are', async () => {
    const TableName = await create('sizes', { id: 'S', at: 'N' });
    const itemsOf = (S: string, count: number, bytes: number) =>
      times(count, (i) => ({ id: { S }, at: { N: `${i}` }, text: { S: 'x'.repeat(bytes) } }));
    await putAll(client, TableName, [...itemsOf('large', 7, 300_000), ...itemsOf('small', 2_100, 1)]);
    const countsOf = async (S: string) => {
      const query = {
        TableName,
        KeyConditionExpression: 'id = :id',
        ExpressionAttributeValues: { ':id': { S } },
        Select: 'COUNT',
      } as const;
      return (await allPages((start) => client.query({ ...query, ...start }))).map(({ Count }) => Count);
    };
    expect([await countsOf('large'), await countsOf('small')]).toEqual([[3, 3, 1], [2_100]]);
  });

  it('the segments of a scan have every item once, and refuse the key of another segment', async () => {
    const TableName = await create('segments');
    await putAll(
      client,
      TableName,
      times(200, (i) => ({ id: { S: `${i}` } })),
    );
    const segments = await Promise.all(
      times(7, (Segment) => allItems((start) => client.scan({ TableName, Segment, TotalSegments: 7, Limit: 9, ...start }))),
    );
    expect(
      segments
        .flat()
        .map(({ id }) => id.S)
        .sort(),
    ).toEqual(times(200, String).sort());
    expect(Math.min(...segments.map(({ length }) => length))).toBeGreaterThan(10);
    await expect(client.scan({ TableName, Segment: 0, TotalSegments: 7, ExclusiveStartKey: segments[1]![0] })).rejects.toThrow(
      'correct Segment',
    );
  });

  it('a global index can have several attributes in each key', async () => {
    const KeySchema = [
      ['a', 'HASH'],
      ['b', 'HASH'],
      ['c', 'RANGE'],
      ['d', 'RANGE'],
    ].map(([AttributeName, KeyType]) => ({ AttributeName, KeyType }));
    const GlobalSecondaryIndexes = [{ ...indexOf('long'), KeySchema }];
    const TableName = await create('long-keys', { id: 'S' }, { attributes: { a: 'S', b: 'S', c: 'S', d: 'N' }, GlobalSecondaryIndexes });
    const rows = [
      ['x', 'yz', 'c', '10'],
      ['x', 'yz', 'c', '9'],
      ['x', 'yz', 'c', '-1'],
      ['x', 'yz', 'cc', '5'],
      ['xy', 'z', 'c', '5'],
    ];
    await putAll(
      client,
      TableName,
      rows.map(([a, b, c, d], i) => ({ id: { S: `${i}` }, a: { S: a }, b: { S: b }, c: { S: c }, d: { N: d } })),
    );
    const { Items } = await client.query({
      TableName,
      IndexName: 'long',
      KeyConditionExpression: 'a = :a AND b = :b AND c = :c AND d > :one',
      ExpressionAttributeValues: { ':a': { S: 'x' }, ':b': { S: 'yz' }, ':c': { S: 'c' }, ...ONE },
    });
    expect(Items!.map(({ id }) => id!.S)).toEqual(['1', '0']);
  });

  it('a batch returns at most 16 MiB, and gives the other keys back', async () => {
    const TableName = await create('large-batch');
    const Keys = times(45, (i) => ({ id: { S: `${i}` } }));
    await putAll(
      client,
      TableName,
      Keys.map((key) => ({ ...key, text: { S: 'x'.repeat(400_000) } })),
    );
    const { Responses, UnprocessedKeys } = await client.batchGetItem({
      RequestItems: { [TableName]: { Keys, ProjectionExpression: 'id' } },
    });
    expect(Responses![TableName]).toEqual(Keys.slice(0, 41));
    expect(UnprocessedKeys).toEqual({ [TableName]: { Keys: Keys.slice(41), ProjectionExpression: 'id' } });
  });
});

describe('what is stored', () => {
  const roundTrip = async (TableName: string, Item: Json, key: Json = { id: Item.id }) => {
    expect(await plain.call('PutItem', { TableName, Item })).toEqual({});
    return (await plain.call('GetItem', { TableName, Key: key })).Item;
  };

  it('SET a.b without a is refused, and creates no item (extenddb#78)', async () => {
    const TableName = await create('nested');
    const update = client.updateItem({ TableName, Key, UpdateExpression: 'SET a.b = :one', ExpressionAttributeValues: ONE });
    await expect(update).rejects.toThrow('The document path provided in the update expression is invalid for update');
    expect((await client.scan({ TableName })).Items).toEqual([]);
  });

  it('9007199254740993 stays itself as a key and in a sum, and so do the numbers at the limits (yulin#253)', async () => {
    const TableName = await create('numbers', { id: 'N' });
    const [largest, smallest] = ['9'.repeat(38) + '0'.repeat(88), `0.${'0'.repeat(129)}1`];
    const numbers = ['9007199254740992', '9007199254740993', largest, `-${largest}`, smallest, `-${smallest}`, `0.${'3'.repeat(38)}`];
    for (const N of numbers) expect(await roundTrip(TableName, { id: { N }, n: { N } })).toEqual({ id: { N }, n: { N } });
    expect((await client.scan({ TableName })).Count).toBe(numbers.length);
    const add = {
      TableName,
      Key: { id: { N: numbers[0]! } },
      UpdateExpression: 'ADD n :one',
      ExpressionAttributeValues: ONE,
      ReturnValues: 'UPDATED_NEW',
    } as const;
    expect((await client.updateItem(add)).Attributes).toEqual({ n: { N: '9007199254740993' } });
  });

  it('a number is the same however it is written, as a key and in a set', async () => {
    const TableName = await create('notations', { id: 'N' });
    await client.putItem({ TableName, Item: { id: { N: '1.0' }, ns: { NS: ['1e3', '2'] } } });
    const ExpressionAttributeValues = { ':more': { NS: ['1000.00', '03'] } };
    await client.updateItem({ TableName, Key: { id: { N: '10e-1' } }, UpdateExpression: 'ADD ns :more', ExpressionAttributeValues });
    expect((await client.scan({ TableName })).Items).toEqual([{ id: { N: '1' }, ns: { NS: ['2', '3', '1000'] } }]);
    const Keys = [{ id: { N: '1' } }, { id: { N: '1.0' } }];
    await expect(client.batchGetItem({ RequestItems: { [TableName]: { Keys } } })).rejects.toThrow('contains duplicates');
  });

  it('keys can have every character', async () => {
    const TableName = await create('characters', { id: 'S', part: 'S' });
    const characters = times(0x110000, (i) => i).filter((i) => i < 0xd800 || i > 0xdfff);
    const texts = times(Math.ceil(characters.length / 256), (i) => String.fromCodePoint(...characters.slice(256 * i, 256 * i + 256)));
    await putAll(
      client,
      TableName,
      texts.map((S) => ({ id: { S: texts[0]! }, part: { S } })),
    );
    const query = { TableName, KeyConditionExpression: 'id = :id', ExpressionAttributeValues: { ':id': { S: texts[0]! } } };
    const found = await allItems((start) => client.query({ ...query, ...start }));
    expect(found.map(({ part }) => part.S).join('|') === texts.join('|')).toBe(true);
  });

  it('the longest keys fit, also in an index, whatever their bytes are', async () => {
    const TableName = await create('longest', { id: 'B', part: 'B' }, { GlobalSecondaryIndexes: [indexOf('same', 'id', 'part')] });
    for (const byteAt of [() => 0, () => 255, (i: number) => (i * i * 31) % 251]) {
      const [id, part] = [2_048, 1_024].map((length) => ({ B: Buffer.from(times(length, byteAt)).toString('base64') }));
      expect(await roundTrip(TableName, { id, part }, { id, part })).toEqual({ id, part });
    }
    expect((await client.scan({ TableName, IndexName: 'same' })).Count).toBe(3);
  });

  it('an item of 400 KB, empty values, and names that mean something in JavaScript come back unchanged', async () => {
    const TableName = await create('odd');
    const large = { ...Key, text: { S: ''.padEnd(409_593, '"\\\0{}') } };
    expect(await roundTrip(TableName, large)).toEqual(large);
    const odd = JSON.parse(
      '{"id":{"S":"a"},"__proto__":{"M":{"__proto__":{"S":""}}},"b":{"B":""},"s":{"SS":[""]},"l":{"L":[]},"m":{"M":{}}}',
    );
    expect(JSON.stringify(await roundTrip(TableName, odd))).toBe(JSON.stringify(odd));
    const { Attributes } = await plain.call('UpdateItem', {
      TableName,
      Key,
      ConditionExpression: 'attribute_not_exists(toString) AND attribute_exists(#p.#p)',
      UpdateExpression: 'SET m.#p = :one',
      ExpressionAttributeNames: { '#p': '__proto__' },
      ExpressionAttributeValues: ONE,
      ReturnValues: 'UPDATED_NEW',
    });
    expect(JSON.stringify(Attributes)).toBe('{"m":{"M":{"__proto__":{"N":"1"}}}}');
  });

  it.each([
    ['half of a surrogate pair', '{"S":"\\ud800"}'],
    ['bytes that are no UTF-8', '{"S":"\xff"}'],
    ['base64 with other characters', '{"B":"a*bc"}'],
    ['JSON that ends early', '{"S":'],
  ])('%s is refused, and not replaced by something else', async (_what, value) => {
    const answer = await plain.call('PutItem', Buffer.from(`{"TableName":"odd","Item":{"id":{"S":"b"},"v":${value}}}`, 'latin1'));
    expect(answer.__type).toMatch(/#SerializationException$/);
  });

  it('requests that are too large or too deep are refused', async () => {
    expect((await plain.call('PutItem', Buffer.alloc(17 * 2 ** 20, ' '))).message).toMatch(/^Request size exceeded/);
    const deep = `{"TableName":"odd","Item":{"v":${'{"L":['.repeat(50_000)}${']}'.repeat(50_000)}}}`;
    expect((await plain.call('PutItem', Buffer.from(deep))).message).toContain('Nesting Levels');
    expect((await plain.call('Scan', { TableName: 'odd', FilterExpression: '('.repeat(4_000) })).message).toContain('Syntax error');
  });
});

describe('access', () => {
  const as = (accessKeyId: string) => clientsOf(first.endpoint, accessKeyId).client;
  const DENIED = { name: 'AccessDeniedException' };

  it('a right covers one table and one kind of call', async () => {
    const [TableName, other] = [await create('carts'), await create('carts2')];
    const [reader, writer] = [as('carts.read'), as('carts.write')];
    await writer.putItem({ TableName, Item: Key });
    expect((await reader.getItem({ TableName, Key })).Item).toEqual(Key);
    expect((await writer.listTables({})).TableNames).toEqual([TableName]);
    await expect(reader.putItem({ TableName, Item: Key })).rejects.toThrow('it needs the right ots://local/carts:write');
    await expect(writer.scan({ TableName })).rejects.toMatchObject(DENIED);
    await expect(writer.deleteTable({ TableName })).rejects.toMatchObject(DENIED);
    await expect(writer.createTable(tableOf('third'))).rejects.toMatchObject(DENIED);
    await expect(reader.batchGetItem({ RequestItems: { [other]: { Keys: [Key] } } })).rejects.toMatchObject(DENIED);
    const TransactItems = [{ Delete: { TableName, Key } }, { Put: { TableName: other, Item: Key } }];
    await expect(writer.transactWriteItems({ TransactItems })).rejects.toMatchObject(DENIED);
    expect((await reader.getItem({ TableName, Key })).Item).toEqual(Key);
  });

  it('an unknown key, a wrong secret and no signature are refused', async () => {
    await expect(as('stranger').listTables({})).rejects.toMatchObject({ name: 'UnrecognizedClientException' });
    const wrong = plainClient(first.endpoint, { secretAccessKey: 'wrong' });
    expect((await wrong.call('ListTables', {}).finally(wrong.close)).__type).toMatch(/#InvalidSignatureException$/);
    const unsigned = await fetch(first.endpoint, {
      method: 'POST',
      headers: { 'x-amz-target': 'DynamoDB_20120810.ListTables' },
      body: '{}',
    });
    expect(await unsigned.json()).toMatchObject({ message: 'Request is missing Authentication Token' });
  });

  it('what is left out says so', async () => {
    await expect(client.executeStatement({ Statement: 'select * from carts' })).rejects.toThrow('Feitian has no PartiQL');
    await expect(client.createTable(tableOf('secret', undefined, { SSESpecification: { Enabled: true } }))).rejects.toThrow(
      'does not encrypt',
    );
  });
});
