/**
 * `TransactGetItems` and `TransactWriteItems`. Conflicting transactions wait for each other's locks, so none is cancelled by a conflict. Each
 * operation first validates the request and throws all violations together. Then it finds the tables, which checks rights and rate limits. If any
 * action fails, the whole transaction is cancelled. The reply reports capacity as `ReturnConsumedCapacity` asks.
 */
import { hash } from 'node:crypto';
import { type Item, OtsError } from '../contract.ts';
import { type Charge, consumedCapacity, readUnits, TRANSACTION_FACTOR, writeCharges } from '../core/capacity.ts';
import { checkKey } from '../core/check-keys.ts';
import { invalid } from '../core/errors.ts';
import { project } from '../core/expressions/path.ts';
import { parseItem } from '../core/parse-value.ts';
import { returnCapacityOf, standaloneProjectionOf, wantsCollectionSizes } from '../core/requests/common.ts';
import { applyWrite, checkWrite } from '../core/requests/item-write.ts';
import { canonicalJson, parseTransaction, readActions, runAllOrCancel } from '../core/requests/transaction.ts';
import type { Table } from '../core/table.ts';
import { itemBytes } from '../core/value.ts';
import { TOKENS_TABLE } from '../store/catalogue.ts';
import { addressOf, areDistinct, type ItemAddress } from '../store/keys.ts';
import { readItems } from '../store/read.ts';
import { type Operation, tablesForItemCall } from './call.ts';
import { collectionSizes } from './collection-sizes.ts';

/** How long a `ClientRequestToken` makes retries idempotent, as in DynamoDB. A receipt (token and request digest) is stored in a hidden table. */
const TOKEN_S = 600;

function checkDistinct(addresses: readonly ItemAddress[]): void {
  if (!areDistinct(addresses)) throw invalid('Transaction request cannot include multiple operations on one item');
}

const readCharges = (tables: readonly Table[], items: readonly (Item | undefined)[]): Charge[] =>
  tables.map(({ name }, i) => ({ table: name, units: TRANSACTION_FACTOR * readUnits(itemBytes(items[i]), true) }));

export const transactGetItems: Operation = async (call, fields) => {
  const parts = readActions(fields).map((action) => action.require('Get').object('Get')?.require('TableName', 'Key'));
  const [names, mode] = [parts.map((part) => part?.name('TableName')), returnCapacityOf(fields)];
  fields.throwIfInvalid();
  const gets = parts.map(
    (part, i) =>
      ({
        tableName: names[i]!,
        right: 'read',
        key: parseItem(part!.raw('Key'), 'batch'),
        projection: standaloneProjectionOf(part!),
      }) as const,
  );
  const tables = await tablesForItemCall(call, gets);
  runAllOrCancel(gets, ({ key }, i) => checkKey(tables[i]!, key));
  const addresses = gets.map(({ key }, i) => addressOf(tables[i]!, key));
  checkDistinct(addresses);
  const items = await readItems(call.store.db, addresses);
  const Responses = gets.map(({ projection }, i) => {
    const item = items[i] && projection ? project(items[i], projection) : items[i];
    return item && Object.keys(item).length > 0 ? { Item: item } : {};
  });
  return { Responses, ConsumedCapacity: consumedCapacity(mode, () => readCharges(tables, items), 'Read') };
};

export const transactWriteItems: Operation = async (call, fields) => {
  const [token, mode, wantsSizes] = [
    fields.text('ClientRequestToken', { min: 1, max: 36 }),
    returnCapacityOf(fields),
    wantsCollectionSizes(fields),
  ];
  const writes = parseTransaction(fields);
  const uses = writes.map(({ tableName, kind }) => ({ tableName, right: kind === 'ConditionCheck' ? 'read' : 'write' }) as const);
  const tables = await tablesForItemCall(call, uses);
  runAllOrCancel(writes, (write, i) => checkWrite(tables[i]!, write), { refusesEmptyKeys: true });
  const addresses = writes.map(({ item }, i) => addressOf(tables[i]!, item));
  checkDistinct(addresses);

  const nowS = Math.floor(call.nowMs() / 1_000);
  const receipts: Item[] =
    token === undefined
      ? []
      : [
          {
            token: { S: token },
            digest: { S: hash('sha256', canonicalJson(fields.raw('TransactItems'))) },
            until: { N: String(nowS + TOKEN_S) },
          },
        ];
  const isRepeated = (receipt: Item | undefined): boolean => Number(receipt?.until?.N) > nowS;
  const { before, after } = await call.store.write({
    addresses: [...addresses, ...receipts.map((receipt) => addressOf(TOKENS_TABLE, receipt))],
    decide(found, present) {
      const receipt = found[addresses.length];
      if (!isRepeated(receipt)) return [...runAllOrCancel(writes, (write, i) => applyWrite(present[i]!, write, found[i])), ...receipts];
      if (receipt!.digest!.S === receipts[0]!.digest!.S) return found;
      throw new OtsError(
        'IdempotentParameterMismatchException',
        'This ClientRequestToken was used for another request in the last 10 minutes',
      );
    },
  });
  const written = tables.map((table, i) => ({ table, item: writes[i]!.item }));
  return {
    ConsumedCapacity: isRepeated(before[addresses.length])
      ? consumedCapacity(mode, () => readCharges(tables, before), 'Read')
      : consumedCapacity(mode, () => tables.flatMap((table, i) => writeCharges(table, before[i], after[i], TRANSACTION_FACTOR)), 'Write'),
    ItemCollectionMetrics: wantsSizes ? await collectionSizes(call, written) : undefined,
  };
};
