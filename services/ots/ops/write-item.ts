/**
 * DynamoDB's `PutItem`, `UpdateItem` and `DeleteItem`. Collects the request's violations and throws them together. Then finds the table, which checks
 * the caller's right and the rate limits, and writes. The reply reports capacity as `ReturnConsumedCapacity` (`mode`) asks.
 */
import type { Item } from '../contract.ts';
import { consumedCapacity, writeCharges } from '../core/capacity.ts';
import { withViolationPrefix } from '../core/errors.ts';
import { type Path, project } from '../core/expressions/path.ts';
import { itemCallTableName, returnCapacityOf, wantsCollectionSizes } from '../core/requests/common.ts';
import { applyWrite, checkWrite, type ItemWrite, parseWrite, validateWriteFields } from '../core/requests/item-write.ts';
import { addressOf } from '../store/keys.ts';
import { type Operation, tableForItemCall } from './call.ts';
import { collectionSizes } from './collection-sizes.ts';

const RETURNS = ['NONE', 'ALL_OLD', 'UPDATED_OLD', 'ALL_NEW', 'UPDATED_NEW'];

export const writeItem =
  (kind: 'Put' | 'Update' | 'Delete'): Operation =>
  async (call, fields) => {
    const name = itemCallTableName(fields);
    validateWriteFields(kind, fields);
    const [mode, returns = 'NONE'] = [returnCapacityOf(fields), fields.text('ReturnValues')];
    if (!RETURNS.includes(returns))
      fields.addViolationText(
        'Failed to satisfy constraint: Member must satisfy enum value set: [ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATE_NEW, NONE]',
      );
    else if (kind !== 'Update' && returns !== 'NONE' && returns !== 'ALL_OLD')
      fields.addViolationText('ReturnValues can only be ALL_OLD or NONE');
    const wantsSizes = wantsCollectionSizes(fields);
    fields.throwIfInvalid();
    const write = withViolationPrefix(() => parseWrite(kind, fields, 'single'));
    const table = await tableForItemCall(call, 'write', name);
    checkWrite(table, write);
    const written = await call.store.write({
      addresses: [addressOf(table, write.item)],
      decide: ([before], [currentTable]) => [applyWrite(currentTable!, write, before)],
    });
    const [before, after] = [written.before[0], written.after[0]];
    return {
      Attributes: returnValuesOf(returns, write, returns.endsWith('OLD') ? before : after),
      ConsumedCapacity: consumedCapacity(mode, () => writeCharges(table, before, after))?.[0],
      ItemCollectionMetrics: wantsSizes ? (await collectionSizes(call, [{ table, item: write.item }]))?.[name]?.[0] : undefined,
    };
  };

function returnValuesOf(returns: string, { actions }: ItemWrite, item: Item | undefined): Item | undefined {
  if (returns === 'NONE' || !item) return undefined;
  if (returns.startsWith('ALL')) return item;
  // The paths of the updated attributes. For a path into a list, the whole attribute is returned, because list indexes may have shifted.
  const paths = actions.map(({ path }): Path => (path.some((step) => typeof step === 'number') ? [path[0]] : path));
  const updated = project(item, paths);
  return Object.keys(updated).length > 0 ? updated : undefined;
}
