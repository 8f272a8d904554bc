import { invalid } from '../core/errors.ts';
import { tableNameOf } from '../core/requests/common.ts';
import { expiryIndex, expiryIndexOn, visibleIndexes } from '../core/table.ts';
import { ANY_RIGHT, type Operation, tableFor } from './call.ts';
import { changeTableAsAdmin } from './tables.ts';

/**
 * DynamoDB's UpdateTimeToLive. A table's TTL setting is a hidden index on the expiry attribute, so this adds or removes that index. The index
 * `isFilled` once it covers all existing items.
 */
export const updateTimeToLive: Operation = async (call, fields) => {
  const name = tableNameOf(fields);
  const given = fields.require('TimeToLiveSpecification').object('TimeToLiveSpecification')?.require('AttributeName', 'Enabled');
  const [AttributeName, Enabled] = [given?.text('AttributeName', { min: 1, max: 255 }), given?.boolean('Enabled')];
  fields.throwIfInvalid();
  await changeTableAsAdmin(call, name, (table) => {
    if (!Enabled) return { ...table, indexes: visibleIndexes(table) };
    const present = expiryIndex(table)?.sort[0]?.name;
    if (present === AttributeName) return table;
    if (present !== undefined) throw invalid('TimeToLive is already enabled with a different attribute name');
    const id = table.lastIndexId + 1;
    return { ...table, indexes: [...table.indexes, expiryIndexOn(AttributeName!, id)], lastIndexId: id };
  });
  return { TimeToLiveSpecification: { AttributeName, Enabled } };
};

export const describeTimeToLive: Operation = async (call, fields) => {
  const index = expiryIndex(await tableFor(call, ANY_RIGHT, tableNameOf(fields)));
  const TimeToLiveStatus = !index ? 'DISABLED' : index.isFilled ? 'ENABLED' : 'ENABLING';
  return { TimeToLiveDescription: { TimeToLiveStatus, AttributeName: index?.sort[0]?.name } };
};
