/**
 * DynamoDB's calls `BatchGetItem` and `BatchWriteItem`. Each first validates the request. Then `tablesForItemCall` finds each entry's table and
 * checks the caller's `right` on it, and the items are read or written by address (table id and key). The response reports the consumed capacity if
 * `ReturnConsumedCapacity` asks for it.
 */
import type { Item } from '../contract.ts';
import { type Charge, consumedCapacity, readUnits, writeCharges } from '../core/capacity.ts';
import { checkIndexKeys, checkKey, checkKeyAttributes } from '../core/check-keys.ts';
import { invalid } from '../core/errors.ts';
import { project } from '../core/expressions/path.ts';
import { Fields, isName, tableNameIn } from '../core/fields.ts';
import { asList, asObject, type JsonObject } from '../core/json.ts';
import { parseItem } from '../core/parse-value.ts';
import { returnCapacityOf, standaloneProjectionOf, wantsCollectionSizes } from '../core/requests/common.ts';
import { parseWholeItem } from '../core/requests/item-write.ts';
import { itemBytes } from '../core/value.ts';
import { addressOf, areDistinct } from '../store/keys.ts';
import { readItems } from '../store/read.ts';
import { type Operation, tablesForItemCall } from './call.ts';
import { collectionSizes } from './collection-sizes.ts';

const [GETS_MAX, WRITES_MAX] = [100, 25];
/** Maximum size of the items in one response. The other keys are returned as `UnprocessedKeys`. */
const ANSWER_BYTES_MAX = 16 * 2 ** 20;
const DUPLICATES = 'Provided list of item keys contains duplicates';

/** The entries of `RequestItems`. `given` is the table's name or ARN as the client wrote it, which the response must repeat. */
function requestsByTable(fields: Fields): [given: string, json: unknown][] {
  const parts = Object.entries(asObject(fields.raw('RequestItems') ?? {}));
  const wrong = parts.find(([given]) => !isName(tableNameIn(given)));
  if (wrong)
    fields.addViolation(
      'RequestItems',
      `{${wrong[0]}=[...]}`,
      'Map keys must satisfy constraint: [Member must have length less than or equal to 255, Member must have length greater than or equal to 3, Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+]',
    );
  return parts;
}

export const batchGetItem: Operation = async (call, fields) => {
  const parts = requestsByTable(fields).map(([given, json]) => ({
    given,
    json: asObject(json),
    keys: new Fields(json).list('Keys') ?? [],
  }));
  const noteLength = (at: string, bound: string): void =>
    fields.addViolationText(`Value at '${at}' failed to satisfy constraint: Member must have length ${bound}`);
  if (parts.length === 0) noteLength('RequestItems', 'greater than or equal to 1');
  let count = 0;
  for (const { given, keys } of parts) {
    count += keys.length;
    if (keys.length === 0) noteLength(`RequestItems.${given}.member.Keys`, 'greater than or equal to 1');
    if (count > GETS_MAX) noteLength(`RequestItems.${given}.member.Keys`, `less than or equal to ${GETS_MAX}`);
  }
  const mode = returnCapacityOf(fields);
  fields.throwIfInvalid();
  const gets = parts.flatMap(({ given, json, keys }) => {
    const part = new Fields(json);
    const common = {
      given,
      json,
      tableName: tableNameIn(given),
      right: 'read',
      projection: standaloneProjectionOf(part),
      isConsistent: part.boolean('ConsistentRead'),
    } as const;
    return keys.map((key) => ({ ...common, key: parseItem(key) }));
  });
  const tables = await tablesForItemCall(call, gets);
  for (const [i, { key }] of gets.entries()) checkKey(tables[i]!, key);
  const addresses = gets.map(({ key }, i) => addressOf(tables[i]!, key));
  if (!areDistinct(addresses)) throw invalid(DUPLICATES);
  const items = await readItems(call.store.db, addresses);

  const responses = new Map(parts.map(({ given }): [string, Item[]] => [given, []]));
  const unprocessed = new Map<string, JsonObject & { Keys: Item[] }>();
  const charges: Charge[] = [];
  let total = 0;
  for (const [i, { given, json, tableName, key, projection, isConsistent = false }] of gets.entries()) {
    const [item, bytes] = [items[i], itemBytes(items[i])];
    total += bytes;
    if (total > ANSWER_BYTES_MAX) {
      unprocessed.set(given, { ...json, Keys: [...(unprocessed.get(given)?.Keys ?? []), key] });
      continue;
    }
    charges.push({ table: tableName, units: readUnits(bytes, isConsistent) });
    if (item) responses.get(given)!.push(projection ? project(item, projection) : item);
  }
  return {
    Responses: Object.fromEntries(responses),
    UnprocessedKeys: Object.fromEntries(unprocessed),
    ConsumedCapacity: consumedCapacity(mode, () => charges),
  };
};

/** Unlike in DynamoDB, a batch is written atomically. So `UnprocessedItems` is always empty. */
export const batchWriteItem: Operation = async (call, fields) => {
  const parts = requestsByTable(fields).map(([given, json]) => ({ tableName: tableNameIn(given), requests: asList(json) }));
  if (parts.length === 0) throw invalid('The requestItems parameter is required for BatchWriteItem');
  if (parts.some(({ requests }) => requests.length === 0) || parts.reduce((sum, { requests }) => sum + requests.length, 0) > WRITES_MAX)
    fields.addViolation(
      'RequestItems',
      `{${parts.map(({ tableName, requests }) => `${tableName}=[${requests.length > 0 ? '...' : ''}]`).join(', ')}}`,
      `Map value must satisfy constraint: [Member must have length less than or equal to ${WRITES_MAX}, Member must have length greater than or equal to 1]`,
    );
  const [mode, wantsSizes] = [returnCapacityOf(fields), wantsCollectionSizes(fields)];
  fields.throwIfInvalid();
  const parsed = parts.flatMap(({ tableName, requests }) =>
    requests.map((json) => ({ tableName, right: 'write', ...parseRequest(json) }) as const),
  );
  const tables = await tablesForItemCall(call, parsed);
  const writes = parsed.map(({ item, isPut }, i) => ({ table: tables[i]!, item, isPut }));
  for (const { table, item, isPut } of writes) {
    (isPut ? checkKeyAttributes : checkKey)(table, item);
    if (isPut) checkIndexKeys(table, item);
  }
  const addresses = writes.map(({ table, item }) => addressOf(table, item));
  if (!areDistinct(addresses)) throw invalid(DUPLICATES);
  const { before, after } = await call.store.write({
    addresses,
    decide: () => writes.map(({ item, isPut }) => (isPut ? item : undefined)),
  });
  return {
    UnprocessedItems: {},
    ConsumedCapacity: consumedCapacity(mode, () => tables.flatMap((table, i) => writeCharges(table, before[i], after[i]))),
    ItemCollectionMetrics: wantsSizes ? await collectionSizes(call, writes) : undefined,
  };
};

function parseRequest(json: unknown): { item: Item; isPut: boolean } {
  const fields = new Fields(json);
  const [put, remove] = [fields.object('PutRequest')?.require('Item'), fields.object('DeleteRequest')?.require('Key')];
  fields.throwIfInvalid();
  if (put && !remove) return { item: parseWholeItem(put.raw('Item'), 'batch'), isPut: true };
  if (remove && !put) return { item: parseItem(remove.raw('Key'), 'batch'), isPut: false };
  throw invalid('Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes');
}
