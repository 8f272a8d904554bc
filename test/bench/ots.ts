import { join } from 'node:path';
import { withFrontendProcesses } from '../services/ots/frontend-processes.ts';
import { startDynoxide } from '../services/ots/peer/dynoxide.ts';
import { type Json, type PlainClient, plainClient } from '../services/ots/plain-client.ts';
import { indexOf, tableOf, times } from '../services/ots/tables-for-tests.ts';
import type { BenchOptions, Row } from './main.ts';

/**
 * Tables beside dynoxide: `npm run bench -- ots [--only items,pages]`. Both get the same signed requests from this process, and both keep their data in files.
 * Ours is the role `ots` in one process, with a Postgres that syncs each commit.
 */
const IN_FLIGHT = 64;
const ITEMS = 10_000;

const keyOf = (i: number): Json => ({ user: { S: `user-${Math.floor(i / 100)}` }, at: { N: `${i % 100}` } });
const itemOf = (i: number, version = 0): Json => ({
  ...keyOf(i),
  shop: { S: `shop-${i % 1_000}` },
  version: { N: `${version}` },
  text: { S: 'x'.repeat(200) },
});
const carts = (name: string, more: object = {}): Json => tableOf(name, { user: 'S', at: 'N' }, more);

async function checked(client: PlainClient, action: string, request: Json): Promise<Json> {
  const answer = await client.call(action, request);
  if (answer.__type) throw new Error(`${action}: ${JSON.stringify(answer)}`);
  return answer;
}

export async function run({ quick, say, rounds = quick ? 1 : 3, only = 'items,pages' }: BenchOptions): Promise<Row[]> {
  const stage = await withFrontendProcesses({ durable: true });
  try {
    const ours = await stage.startFront();
    const rows: Row[] = [];
    if (only.includes('items')) {
      const dynoxide = await startDynoxide(join(stage.directory, 'dynoxide.db'));
      const theirs = plainClient(dynoxide.endpoint);
      rows.push(...(await items([ours, theirs], rounds, quick ? 2 : 5, say).finally(() => theirs.close().then(dynoxide.stop))));
    }
    return only.includes('pages') ? [...rows, await pages(ours, quick ? 100_000 : 1_000_000, say)] : rows;
  } finally {
    await stage.stop();
  }
}

async function fill(client: PlainClient, TableName: string, count: number): Promise<void> {
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < count)
      await checked(client, 'BatchWriteItem', {
        RequestItems: { [TableName]: times(25, () => ({ PutRequest: { Item: itemOf(next++) } })) },
      });
  };
  await Promise.all(times(16, writer));
}

async function perSecond(inFlight: number, seconds: number, send: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  let count = 0;
  const sender = async (): Promise<void> => {
    for (; performance.now() < startedMs + seconds * 1_000; count++) await send();
  };
  await Promise.all(times(inFlight, sender));
  return count / ((performance.now() - startedMs) / 1_000);
}

const median = (numbers: number[]): number => numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)]!;

async function items(clients: [PlainClient, PlainClient], rounds: number, seconds: number, say: BenchOptions['say']): Promise<Row[]> {
  for (const client of clients) {
    await checked(client, 'CreateTable', carts('carts'));
    await checked(
      client,
      'CreateTable',
      carts('indexed', { attributes: { shop: 'S' }, GlobalSecondaryIndexes: [indexOf('by-shop', 'shop')] }),
    );
    await fill(client, 'carts', ITEMS);
  }
  let next = ITEMS;
  const anyKey = (): Json => keyOf(Math.floor(Math.random() * ITEMS));
  // Each put is a new item, because one that changes nothing would write less.
  const put = (TableName: string) => (client: PlainClient) => checked(client, 'PutItem', { TableName, Item: itemOf(next++) });
  const get = async (client: PlainClient): Promise<void> => {
    if (!(await checked(client, 'GetItem', { TableName: 'carts', Key: anyKey(), ConsistentRead: true })).Item)
      throw new Error('an item is missing');
  };
  const add = (client: PlainClient) =>
    checked(client, 'UpdateItem', {
      TableName: 'carts',
      Key: anyKey(),
      UpdateExpression: 'ADD version :one',
      ExpressionAttributeValues: { ':one': { N: '1' } },
    });
  const cases = [
    ['puts', IN_FLIGHT, put('carts')],
    ['puts with a global index', IN_FLIGHT, put('indexed')],
    ['updates', IN_FLIGHT, add],
    ['gets', IN_FLIGHT, get],
    ['puts', 1, put('carts')],
    ['gets', 1, get],
  ] as const;
  const rows: Row[] = [];
  for (const [name, inFlight, send] of cases) {
    const measured: [number[], number[]] = [[], []];
    for (const client of clients) await perSecond(inFlight, 1, () => send(client)); // until the code is compiled
    for (let round = 0; round < rounds; round++)
      for (const [i, client] of clients.entries()) measured[i]!.push(await perSecond(inFlight, seconds, () => send(client)));
    const [Feitian, dynoxide] = measured.map(median) as [number, number];
    rows.push({ what: `${name} a second, ${inFlight} in flight`, figures: { Feitian, dynoxide, ratio: Feitian / dynoxide } });
    say(`${rows.at(-1)!.what}: ${measured.map((each) => each.map(Math.round).join(' ')).join(' beside ')}`);
  }
  return rows;
}

/** A page of 50 items from any partition. The small table is measured before the large one is filled, because both share their rows' table in Postgres. */
async function pages(client: PlainClient, large: number, say: BenchOptions['say']): Promise<Row> {
  const measure = async (TableName: string, count: number): Promise<number> => {
    await checked(client, 'CreateTable', carts(TableName));
    await fill(client, TableName, count);
    say(`${count} items are there`);
    const ms: number[] = [];
    for (let i = 0; i < 2_000; i++) {
      const [{ user }, startedMs] = [keyOf(Math.floor(Math.random() * count)), performance.now()];
      const query = {
        KeyConditionExpression: '#u = :u',
        ExpressionAttributeNames: { '#u': 'user' },
        ExpressionAttributeValues: { ':u': user },
      };
      const { Count } = await checked(client, 'Query', { TableName, ...query, Limit: 50 });
      if (Count !== 50) throw new Error(`a page had ${Count} items`);
      ms.push(performance.now() - startedMs);
    }
    return median(ms.slice(1_000));
  };
  const [inSmall, inLarge] = [await measure('small', ITEMS), await measure('large', large)];
  const of = (count: number): string => `of ${count.toLocaleString('en')} items`;
  return { what: 'a page of a query, ms', figures: { [of(ITEMS)]: inSmall, [of(large)]: inLarge, ratio: inLarge / inSmall } };
}
