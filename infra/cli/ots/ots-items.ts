import type { Command } from 'commander';
import { hasCode } from '../../../services/base/errors.ts';
import type { Item } from '../../../services/ots/contract.ts';
import { type Ots, onOts, withOts } from '../../connect/ots.ts';
import { print, say } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { readTextInput } from '../../terminal/read-input.ts';
import { STDIO_NAME, writeOut } from '../../terminal/stdio.ts';
import { quantity } from '../../terminal/units.ts';
import { positiveNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { describeTable, keysOf, type TableDescription } from './description.ts';
import { keyCondition, keyOf, keyValue, type Range } from './key-values.ts';
import { formatItem, losesTypes, parseItem } from './plain-json.ts';

type ItemOptions = VerbOptions & { typed?: true };
type QueryOptions = ItemOptions & Range & { index?: string; reverse?: true; limit?: number };

const TYPED = 'DynamoDB\'s own JSON, such as {"id": {"S": "ann"}}, which also has sets and bytes';
const KEY_VALUES_HELP =
  '\nKey values are plain: text, a number, or bytes in base64, as the table has it. Put -- before one that begins with a dash.';
const TYPES_LOST = 'feitian: sets are shown as lists and bytes as base64, so a put of this would change their types; --typed keeps them';

/** `feitian ots get`, `put` and `query`. They print items themselves, because `JSON.stringify` cannot write exact numbers. */
export function registerItems(ots: Command): void {
  verb(
    ots,
    'get <table> <key...>',
    'print the item with this key as JSON',
    'feitian ots get carts ann',
    'feitian ots get readings dev-1 1700000000 --typed',
  )
    .option('--typed', `print ${TYPED}`)
    .addHelpText('after', KEY_VALUES_HELP)
    .run(onOts, get);

  verb(
    ots,
    'put <table> <item>',
    'store an item in place of the one with its key. The item is a JSON object; - reads it from standard input',
    `feitian ots put carts '{"id": "ann", "total": 19.90, "things": ["tea"]}'`,
    'feitian ots put carts - --typed --new < cart.json',
  )
    .option('--typed', `the item is ${TYPED}`)
    .option('--new', 'fail if there is an item with this key')
    .answer(put);

  verb(
    ots,
    'query <table> <key...>',
    'print all items with this partition key, one line of JSON for each, in the order of their sort keys',
    'feitian ots query readings dev-1 --from 1700000000',
    'feitian ots query orders ann --index by-customer --reverse --limit 10 --json',
  )
    .option('--index <name>', 'the key is that of this index')
    .option('--from <value>', 'only items whose sort key is this or greater')
    .option('--to <value>', 'only items whose sort key is this or less')
    .option('--prefix <text>', 'only items whose sort key begins with this')
    .option('--reverse', 'the greatest sort key first')
    .option('--limit <n>', 'print at most so many items, and say if there are more', positiveNumber)
    .option('--typed', `print ${TYPED}`)
    .addHelpText('after', KEY_VALUES_HELP)
    .run(onOts, query);
}

async function get(ots: Ots, TableName: string, texts: string[], { typed }: ItemOptions): Promise<void> {
  const Key = keyOf(keysOf(await describeTable(ots, TableName)), texts);
  const { Item } = await ots.call<{ Item?: Item }>('GetItem', { TableName, Key });
  if (!Item) throw new Error(`${TableName} has no item with the key ${formatItem(Key, false)}`);
  print(formatItem(Item, typed === true));
  if (!typed && losesTypes({ M: Item })) say(TYPES_LOST);
}

async function put(TableName: string, given: string, { dir, typed, new: isNew }: ItemOptions & { new?: true }) {
  const item = await parseItem(given === STDIO_NAME ? await readTextInput(given) : given, typed === true);
  return await withOts(dir, async (ots) => {
    const table = await describeTable(ots, TableName);
    const ifNew = {
      ConditionExpression: 'attribute_not_exists(#key)',
      ExpressionAttributeNames: { '#key': table.KeySchema[0]!.AttributeName },
    };
    await ots.call('PutItem', { TableName, Item: typed ? item : withBinaryKeys(item, table), ...(isNew && ifNew) }).catch((cause) => {
      if (!hasCode(cause, 'ConditionalCheckFailedException')) throw cause;
      throw new Error(`${TableName} has an item with this key already; nothing was changed`, { cause });
    });
    return { table: TableName };
  });
}

/** Plain JSON has no binary type, so a string is decoded as base64 if a table or index key declares that attribute as binary. */
function withBinaryKeys(item: Item, { AttributeDefinitions }: TableDescription): Item {
  const isBinary = (name: string): boolean =>
    AttributeDefinitions.some((each) => each.AttributeName === name && each.AttributeType === 'B');
  return Object.fromEntries(
    Object.entries(item).map(([name, value]) => [
      name,
      isBinary(name) && value.S !== undefined ? keyValue({ name, type: 'B' }, value.S) : value,
    ]),
  );
}

async function query(ots: Ots, TableName: string, texts: string[], options: QueryOptions): Promise<void> {
  const { index: IndexName, reverse, limit, typed, json } = options;
  const condition = keyCondition(keysOf(await describeTable(ots, TableName), IndexName), texts, options);
  // Request one extra item, to learn whether there are more.
  const request = { TableName, IndexName, ...condition, ScanIndexForward: !reverse, Limit: limit && limit + 1 };
  let [count, hasMore, hasLostTypes] = [0, false, false];
  for await (const item of itemsOf(ots, request)) {
    hasMore = count === limit;
    if (hasMore) break;
    const line = formatItem(item, typed === true);
    if (!(await writeOut(json ? `${count === 0 ? '[' : ','}\n  ${line}` : `${line}\n`))) return;
    hasLostTypes ||= !typed && losesTypes({ M: item });
    count++;
  }
  if (json) await writeOut(count === 0 ? '[]\n' : '\n]\n');
  else if (count === 0) say('feitian: there is no such item');
  if (hasLostTypes) say(TYPES_LOST);
  if (hasMore) say(`feitian: there are more than ${quantity(count, 'item')}; without --limit, all are printed`);
}

async function* itemsOf(ots: Ots, request: object): AsyncGenerator<Item> {
  let ExclusiveStartKey: Item | undefined;
  do {
    const page = await ots.call<{ Items: Item[]; LastEvaluatedKey?: Item }>('Query', { ...request, ExclusiveStartKey });
    yield* page.Items;
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
}
