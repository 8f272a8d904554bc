import { consumedCapacity, readUnits } from '../core/capacity.ts';
import { checkKey } from '../core/check-keys.ts';
import { project } from '../core/expressions/path.ts';
import { parseItem } from '../core/parse-value.ts';
import { itemCallTableName, returnCapacityOf, standaloneProjectionOf } from '../core/requests/common.ts';
import { itemBytes } from '../core/value.ts';
import { addressOf } from '../store/keys.ts';
import { type Operation, tableForItemCall } from './call.ts';

/**
 * DynamoDB's `GetItem`. An "item call" is a call on items rather than tables; `tableForItemCall` checks the caller's right and charges the rate
 * limits.
 */
export const getItem: Operation = async (call, fields) => {
  const [name, mode] = [itemCallTableName(fields), returnCapacityOf(fields.require('Key'))];
  fields.throwIfInvalid();
  const [key, projection, isConsistent = false] = [
    parseItem(fields.raw('Key')),
    standaloneProjectionOf(fields),
    fields.boolean('ConsistentRead'),
  ];
  const table = await tableForItemCall(call, 'read', name);
  checkKey(table, key);
  const item = await call.store.readItem(addressOf(table, key));
  return {
    Item: item && projection ? project(item, projection) : item,
    ConsumedCapacity: consumedCapacity(mode, () => [{ table: name, units: readUnits(itemBytes(item), isConsistent) }])?.[0],
  };
};
