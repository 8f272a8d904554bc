import type { AttributeValue } from '@aws-sdk/client-dynamodb';
import { sql } from 'drizzle-orm';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { rows } from '../../../../services/base/database.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { createKuafuClient } from '../../../../services/kuafu/client.ts';
import type { KuafuServer } from '../../../../services/kuafu/contract.ts';
import { implement, serve } from '../../../../services/kuafu/server.ts';
import { ATTRIBUTES_MAX } from '../../../../services/odps/ots/attributes.ts';
import type { OtsRows } from '../../../../services/odps/ots/find-tables.ts';
import { servePostgres } from '../../../../services/odps/postgres/serve-postgres.ts';
import type { SqlUser } from '../../../../services/odps/session-contract.ts';
import { otsRowsService } from '../../../../services/ots/rows-contract.ts';
import { rowsHandlers } from '../../../../services/ots/rows-handlers.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { type FrontendUnderTest, withFrontend } from '../../ots/frontend-under-test.ts';
import { type EngineUnderTest, startEngine } from './engine-under-test.ts';

type Item = Record<string, AttributeValue>;

const userWith = (...resources: string[]): SqlUser => ({
  name: 'ann',
  capabilities: resources.map((resource) => ({ resource, operations: ['read', 'write'] })),
});
const ANN = userWith('ots://test/', 'odps://test/', 'pangu://test/');

let front: FrontendUnderTest;
let odps: EngineUnderTest;
let server: KuafuServer;
let ots: OtsRows | undefined;
const kuafu = createKuafuClient({});
/** Runs before the frontend sends a message with items. */
let beforeItems: (() => Promise<unknown>) | undefined;
let reads = 0;

async function serveRows(stallMs?: number): Promise<void> {
  const { list, read } = rowsHandlers(front.front, stallMs);
  const watched: typeof read = (request, context) => {
    reads++;
    const send: typeof context.send = async (body, bytes) => {
      if (bytes) await beforeItems?.();
      return context.send(body, bytes);
    };
    return read(request, { signal: context.signal, send } as typeof context);
  };
  await server?.close({ graceMs: 0 });
  server = await serve({
    address: 'tcp://127.0.0.1:0',
    guard: 'none',
    implementations: [implement(otsRowsService, { list, read: watched })],
  });
  ots = kuafu.service(otsRowsService, server.address);
}

/** Does this once, between two messages with items. */
function halfWay(work: () => Promise<unknown>): void {
  let messages = 0;
  beforeItems = async () => ++messages === 2 && work();
}

async function create(TableName: string, items: Item[] = [], keys: Record<string, 'S' | 'N' | 'B'> = { id: 'N' }): Promise<void> {
  await front.client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: Object.entries(keys).map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
    KeySchema: Object.keys(keys).map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? 'HASH' : 'RANGE' })),
  });
  const puts = items.map((Item, i) => ({ PutRequest: { Item: 'id' in keys ? { id: { N: `${i}` }, ...Item } : Item } }));
  for (let at = 0; at < puts.length; at += 25)
    await front.client.batchWriteItem({ RequestItems: { [TableName]: puts.slice(at, at + 25) } });
}

/** Values as texts. */
async function ask(text: string, user = ANN) {
  const session = await odps.engine.open(user);
  try {
    const { signal } = new AbortController();
    const answer = await (await session.prepare(text, signal, { runsAtOnce: true })).run([], signal);
    const found: (string | null)[][] = [];
    for await (const portion of answer.rows)
      found.push(...portion.map((row) => row.map((value) => (value === null ? null : String(value)))));
    return { columns: answer.columns.map(({ name, type }) => `${name} ${type.alias ?? type}`), rows: found, notes: answer.notes ?? [] };
  } finally {
    await session.close();
  }
}
const rowsOf = async (text: string, user = ANN) => (await ask(text, user)).rows;
const hinting = (code: string, hint: string) => ({ code, details: { hint: expect.stringContaining(hint) } });

const ACCOUNTS = 3_500;

beforeAll(async () => {
  [front, odps] = await Promise.all([withFrontend(), startEngine({ ots: async () => ots, inputBytesMax: 4 << 20 })]);
  await serveRows();
  const carts = [
    { user: { S: 'ann' }, at: { N: '1' }, total: { N: '10.25' }, paid: { BOOL: true } },
    { user: { S: 'bob' }, at: { N: '2' }, total: { N: '4' }, coupon: { S: 'é\0"\n😀' }, paid: { NULL: true } },
  ];
  await create('carts', carts as Item[], { user: 'S', at: 'N' });
  await create('accounts', Array(ACCOUNTS).fill({ amount: { N: '10' } }));
});
afterAll(async () => {
  await odps?.stop();
  await kuafu.close();
  await server?.close();
  await front?.close();
});

describe('columns', () => {
  test('the keys come first, and a missing attribute is null', async () => {
    expect(await ask('from ots.carts order by 1')).toEqual({
      columns: ['user VARCHAR', 'at BIGINT', 'coupon VARCHAR', 'paid BOOLEAN', 'total DECIMAL(38,2)'],
      rows: [
        ['ann', '1', null, 'true', '10.25'],
        ['bob', '2', 'é\0"\n😀', null, '4.00'],
      ],
      notes: [],
    });
    expect((await rowsOf('describe ots.carts')).map(([name]) => name)).toEqual(['user', 'at', 'coupon', 'paid', 'total']);
  });

  test('an empty table has its keys', async () => {
    await create('empty', [], { hash: 'B', range: 'N' });
    expect(await ask('from ots.empty')).toMatchObject({ columns: ['hash BLOB', 'range BIGINT'], rows: [] });
  });

  test('numbers stay exact', async () => {
    const numbers = {
      a: ['9007199254740993', '-9223372036854775808'],
      b: ['9223372036854775808', `-${'9'.repeat(38)}`],
      c: [`0.${'0'.repeat(37)}1`, `-0.${'9'.repeat(38)}`],
      d: ['9'.repeat(38), '0.5'],
      e: [`1${'0'.repeat(125)}`, `0.${'0'.repeat(129)}1`],
    };
    const items = [0, 1].map((i) => Object.fromEntries(Object.entries(numbers).map(([name, both]) => [name, { N: both[i]! }])));
    await create('numbers', items);
    const { columns, rows, notes } = await ask('select a, b, c, d, e from ots.numbers order by id');
    expect(columns).toEqual(['a BIGINT', 'b DECIMAL(38,0)', 'c DECIMAL(38,38)', 'd VARCHAR', 'e VARCHAR']);
    expect(rows.map((row) => row.map((text) => text!.replace(/^(-?)\./, '$10.')))).toEqual(
      items.map((item) => Object.values(item).map(({ N }) => N)),
    );
    expect(notes).toEqual([expect.stringContaining('"d" are text'), expect.stringContaining('"e" are text')]);
    expect((await ask('select a from ots.numbers')).notes).toEqual([]);
    await expect(ask('select sum(d) from ots.numbers')).rejects.toMatchObject(hinting('InvalidSql', 'Cast them to double'));
  });

  test('sets are lists, and lists and maps are JSON whose numbers stay exact', async () => {
    const [B, long] = [Buffer.from([0, 255]), '0.12345678901234567890123'];
    const M = { big: { N: '9007199254740993' }, long: { N: long }, list: { L: [{ N: '1.5' }, { NULL: true }, { B }, { NS: ['2'] }] } };
    await create('nested', [{ b: { B }, bs: { BS: [B] }, m: { M }, ns: { NS: ['1', '2.5'] }, ss: { SS: ['x', ''] } }]);
    expect((await ask('from ots.nested')).columns).toEqual([
      'id BIGINT',
      'b BLOB',
      'bs BLOB[]',
      'm JSON',
      'ns DECIMAL(38,1)[]',
      'ss VARCHAR[]',
    ]);
    expect(await ask("select hex(b), hex(bs[1]), m->>'big', m->>'long', m->'list', list_sum(ns), 'x' in ss from ots.nested")).toMatchObject(
      {
        rows: [['00FF', '00FF', '9007199254740993', long, '[1.5,null,"AP8=",[2]]', '3.5', 'true']],
        notes: [expect.stringContaining('numbers that JSON would round are strings')],
      },
    );
    await ask('create table nested as from ots.nested');
    expect(await ask('from nested')).toEqual({ ...(await ask('from ots.nested')), notes: [] });
  });

  test('the values of an attribute with several types keep their types', async () => {
    const values = [{ N: '1' }, { S: '1' }, { B: Buffer.from('1') }, { BOOL: false }, { NS: ['1'] }, { L: [{ N: '1' }] }, { NULL: true }];
    await create(
      'mixed',
      values.map((v) => ({ v })),
    );
    const { rows, notes } = await ask('select v from ots.mixed order by id');
    expect(rows.flat()).toEqual(['{"N":"1"}', '{"S":"1"}', '{"B":"MQ=="}', '{"BOOL":false}', '{"NS":["1"]}', '{"L":[1]}', null]);
    expect(notes).toEqual([expect.stringContaining('has values of the types B, BOOL, L, N, NS, S')]);
    await expect(ask('select sum(v) from ots.mixed')).rejects.toMatchObject({ code: 'InvalidSql' });
  });

  test('every attribute gets a column of its own, whatever its name', async () => {
    const names = ['ID', 'Name', 'name', 'name_1', 'S1', 'a\0b', `x"); drop table 'y' --`, 'constructor'];
    await create('names', [Object.fromEntries(names.map((name) => [name, { S: name }]))]);
    const { columns, rows, notes } = await ask('from ots.names');
    expect(Object.fromEntries(columns.map((column, i) => [column.replace(/ \w+$/, ''), rows[0]![i]]))).toEqual({
      ...{ id: '0', ID_1: 'ID', Name_2: 'Name', name_3: 'name', ab_1: 'a\0b' },
      ...Object.fromEntries(['name_1', 'S1', ...names.slice(-2)].map((name) => [name, name])),
    });
    expect(notes).toHaveLength(4);
    await expect(ask('select name from ots.names')).rejects.toMatchObject(hinting('InvalidSql', '"Name" is the column "Name_2"'));
  });

  test('a table has as many columns as are allowed, and no more', async () => {
    await create('wide', [Object.fromEntries(Array.from({ length: ATTRIBUTES_MAX - 1 }, (_, i) => [`a${i}`, { S: 'x' }]))]);
    expect((await ask('from ots.wide')).columns).toHaveLength(ATTRIBUTES_MAX);
    await front.client.putItem({ TableName: 'wide', Item: { id: { N: '1' }, more: { S: 'x' } } });
    await expect(ask('from ots.wide')).rejects.toMatchObject(hinting('TooLarge', 'feitian ots export'));
  });

  test('items that are longer than a message arrive whole', async () => {
    const text = '\u0001😀'.repeat(80_000);
    await create('long', Array(5).fill({ text: { S: text } }));
    expect((await rowsOf('select text from ots.long')).map(([each]) => each === text)).toEqual(Array(5).fill(true));
  });
});

describe('names of tables', () => {
  test('capitals only matter where tables differ in nothing else', async () => {
    for (const name of ['My.Table-1', 'Twin', 'twin']) await create(name, [{ name: { S: name } }]);
    expect(await rowsOf('select "my.table-1".name from OTS."my.table-1"')).toEqual([['My.Table-1']]);
    for (const name of ['Twin', 'twin']) {
      expect(await rowsOf(`select name from ots.${name}`)).toEqual([[name]]);
      await ask(`copy ots.${name} (name) to 'pangu://test/twin.csv' (overwrite)`);
      expect(String(await odps.pangu.readFile('/twin.csv'))).toBe(`name\n${name}\n`);
    }
    await expect(ask('from ots.TWIN')).rejects.toThrow('can mean Twin or twin');
    await expect(ask('from ots.Twin a, ots.twin b')).rejects.toThrow('differ only in capital letters');
  });

  test.each(['ots.missing', `ots."it's ""no"" name"`, 'ots.".."'])('%s is unknown', async (name) => {
    await expect(ask(`from ${name}`)).rejects.toMatchObject(hinting('UnknownTable', 'show tables'));
  });

  test('a user sees and reads only what they may read, also through a view', async () => {
    await ask('create view all_accounts as from ots.accounts');
    const user = userWith('ots://test/carts', 'odps://test/');
    expect(await rowsOf('select count(*) from ots.CARTS', user)).toEqual([['2']]);
    for (const text of ['from ots.accounts', 'describe ots.Accounts', 'from all_accounts', 'from ots.missing'])
      await expect(ask(text, user)).rejects.toMatchObject({ code: 'PermissionDenied' });
    const listed = (await rowsOf('show tables', user)).filter(([name]) => name!.startsWith('ots.'));
    expect(listed).toEqual([['ots.carts', '2', expect.any(String), '', 'ots', null]]);
    expect(await rowsOf('select count(*) from all_accounts')).toEqual([[`${ACCOUNTS}`]]);
  });

  test.each([
    "insert into ots.carts values ('cy', 3)",
    'update ots.carts set total = 0',
    'delete from ots.carts',
    'truncate ots.carts',
    'drop table if exists ots.carts',
    'create table ots.more (id bigint)',
    'alter table ots.carts add more text',
    'alter table some_table rename to ots.carts',
    "copy ots.carts from 'pangu://test/carts.csv'",
  ])('%s is refused', async (text) => {
    await expect(ask(text)).rejects.toMatchObject(hinting('InvalidSql', 'DynamoDB client'));
  });

  test('tables in a schema of SQL with the name ots keep working', async () => {
    for (const text of ['create schema ots', 'create table ots.carts as select 1 as own', 'update ots.carts set own = 2']) await ask(text);
    expect(await ask('from ots.carts')).toMatchObject({ rows: [['2']], notes: [expect.stringContaining('hides the table of OTS')] });
    expect(await rowsOf('select count(*) from ots.accounts')).toEqual([[`${ACCOUNTS}`]]);
    await expect(ask('delete from ots.accounts')).rejects.toMatchObject(hinting('InvalidSql', 'DynamoDB client'));
    ots = undefined;
    expect(await rowsOf('from ots.carts')).toEqual([['2']]);
    expect((await ask('show tables')).notes).toEqual(['OTS does not answer, so its tables are missing here']);
    await expect(ask('from ots.accounts')).rejects.toMatchObject({ code: 'SourceUnavailable' });
    await serveRows();
    for (const text of ['drop table ots.carts', 'drop schema ots']) await ask(text);
  });
});

describe('queries', () => {
  test('join files and tables, and fill tables', async () => {
    await odps.pangu.writeFile('/cities.csv', 'name,city\nann,Paris\nbob,Rome\n');
    await ask('create table totals as select "user" as name, total from ots.carts');
    await ask('update totals set total = total + (select sum(total) from ots.carts)');
    const joined = `select city, ots.carts.total, t.total from ots.carts join 'pangu://test/cities.csv' c on c.name = carts."user"
      join totals t using (name) where t.total > 20`;
    expect(await rowsOf(joined)).toEqual([['Paris', '10.25', '24.50']]);
    expect((await rowsOf(`explain ${joined}`)).flat()).toContainEqual(expect.stringMatching(/^reads ots.carts: .* in 2 items$/));
    expect(await odps.stored()).toEqual([]);
  });

  test('see all tables in one snapshot, and the next query sees the next', async () => {
    await create('vault', [{ amount: { N: '0' } }]);
    const add = (TableName: string, id: number, N: string) => ({
      Update: { TableName, Key: { id: { N: `${id}` } }, UpdateExpression: 'add amount :n', ExpressionAttributeValues: { ':n': { N } } },
    });
    const taken = Array.from({ length: 99 }, (_, i) => add('accounts', i, '-1'));
    halfWay(() => front.client.transactWriteItems({ TransactItems: [...taken, add('vault', 0, '99')] }));
    // Results are only kept of queries that take some time.
    const sums = `select (select sum(amount)::bigint from ots.accounts) as a, (select sum(amount)::bigint from ots.vault) as b
      where (select max(hash(range)) from range(40000000)) > 0`;
    expect(await rowsOf(sums)).toEqual([['35000', '0']]);
    expect(await rowsOf(sums)).toEqual([['34901', '99']]);
  });

  test('that were prepared earlier see what was written since', async () => {
    await create('later', [{ b: { S: 'b' } }]);
    await ask('create table wanted (id bigint, a text, b text)');
    const session = await odps.engine.open(ANN);
    const prepared = await session.prepare('insert into wanted by name from ots.later');
    await front.client.putItem({ TableName: 'later', Item: { id: { N: '0' }, a: { S: 'a' } } });
    await prepared.run([], new AbortController().signal);
    await session.close();
    expect(await rowsOf('from wanted')).toEqual([['0', 'a', null]]);
  });

  test('come from Postgres clients too, and a simple one reads the table once', async () => {
    const findUser = async () => ({ ...ANN, secret: 'secret' });
    const door = await servePostgres({ engine: odps.engine, findUser, measure: (prepare) => prepare(), log: silentLogger });
    const client = postgres(`postgres://ann:secret@${door.address}/feitian`, { fetch_types: false });
    try {
      expect(await client`select total from ots.carts where "user" = ${'ann'}`).toEqual([{ total: '10.25' }]);
      reads = 0;
      expect(await client`select sum(total) as total from ots.carts`.simple()).toEqual([{ total: '14.25' }]);
      expect(reads).toBe(1);
    } finally {
      await client.end();
      await door.stop();
    }
  });

  test('are refused if they read too much, or would be jobs', async () => {
    await create('large', Array(11).fill({ text: { S: 'x'.repeat(400_000) } }));
    await expect(ask('select count(*) from ots.large')).rejects.toMatchObject(hinting('TooLarge', 'feitian ots export'));
    await odps.pangu.writeFile('/large.csv', `x\n${'1234567\n'.repeat(600_000)}`);
    await ask('create function same(x bigint) returns bigint language typescript as $$ export const same = (x) => x; $$');
    for (const text of ["from ots.carts, 'pangu://test/large.csv'", 'select same(id) from ots.accounts'])
      await expect(ask(text)).rejects.toThrow("a job can't read ots.");
    expect(odps.large).toEqual([]);
    expect(await odps.stored()).toEqual([]);
  });
});

describe('failures', () => {
  const COUNT = 'select count(*) from ots.accounts';
  const READERS = sql`from pg_stat_activity where state = 'idle in transaction'`;
  const readers = async (): Promise<number> => (await rows(front.front.store.db, sql`select ${READERS}`)).length;

  test.each([
    ['the front stops', () => serveRows()],
    ['its connection to Postgres ends', () => rows(front.front.store.db, sql`select pg_terminate_backend(pid, 5000) ${READERS}`)],
    ['Postgres crashes', () => front.postgres.kill().then(front.postgres.start)],
  ])('a query fails and changes nothing if %s half way', async (_, cut) => {
    let cutting: Promise<unknown> | undefined;
    halfWay(() => (cutting = cut()));
    await expect(ask('create table part as from ots.accounts')).rejects.toMatchObject({ code: 'SourceUnavailable' });
    await cutting;
    await expect(ask('from part')).rejects.toMatchObject({ code: 'UnknownTable' });
    expect(await odps.stored()).toEqual([]);
    expect(await eventually(() => rowsOf(COUNT))).toEqual([[`${ACCOUNTS}`]]);
    await eventually(async () => expect(await readers()).toBe(0));
  });

  test('readers that hang keep only two connections, and give them back when they are cancelled', async () => {
    let goOn = (): void => {};
    const hanging = new Promise<void>((resolve) => (goOn = resolve));
    beforeItems = () => hanging;
    reads = 0;
    const calls = Array.from({ length: 20 }, () => ots!.read({ names: ['accounts'] }));
    await eventually(async () => expect([reads, await readers()]).toEqual([20, 2]));
    await front.client.putItem({ TableName: 'accounts', Item: { id: { N: '0' } } });
    for (const call of calls) call.cancel();
    goOn();
    expect(await rowsOf(COUNT)).toEqual([[`${ACCOUNTS}`]]);
    await eventually(async () => expect(await readers()).toBe(0));
  });

  test('only services can ask a frontend for whole tables', async () => {
    const refusal = (_: string, resource: string) => (resource.startsWith('zhongkui:') ? 'no right' : undefined);
    const ann = { name: 'user/ann', key: 'k', token: 't', refusal, ended: () => undefined };
    const guard = { admit: () => ann, refused: () => {}, allowed: () => {} };
    const implementations = [implement(otsRowsService, rowsHandlers(front.front))];
    const guarded = await serve({ address: 'tcp://127.0.0.1:0', guard, cluster: 'test', implementations });
    const identity = { version: 1, present: () => ({ token: 'ann', proof: new Uint8Array(64) }) };
    const asAnn = kuafu.as(identity).service(otsRowsService, guarded.address);
    await expect(asAnn.list({})).rejects.toMatchObject({ code: 'PermissionDenied' });
    await expect(asAnn.read({ names: ['carts'] }).reply).rejects.toMatchObject({ code: 'PermissionDenied' });
    await guarded.close();
  });

  test('a reader that takes nothing loses its slot', async () => {
    await serveRows(200);
    halfWay(() => new Promise(() => {}));
    await expect(ask(COUNT)).rejects.toThrow('the reader has taken nothing');
    expect(await readers()).toBe(0);
  });
});
