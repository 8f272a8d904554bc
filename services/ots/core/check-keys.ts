/** Validates keys and items against the key schema of their table, with DynamoDB's error messages. */
import { type Item, OtsError, type Value } from '../contract.ts';
import { invalid, invalidParameter } from './errors.ts';
import {
  type Definition,
  type Index,
  type KeyAttribute,
  keyAttributes,
  keyBytes,
  PARTITION_KEY_BYTES_MAX,
  SORT_KEY_BYTES_MAX,
  visibleIndexes,
} from './table.ts';
import { attribute, isEqual, typeOf, valueBytes } from './value.ts';

export const WRONG_KEY = 'The provided key element does not match the schema';
const NOT_VALID = 'One or more parameter values are not valid.';

/** An empty key value. Unlike other key errors, it rejects a transaction as a whole. */
export class EmptyKey extends OtsError {
  constructor(message: string) {
    super('ValidationException', `${NOT_VALID} ${message}`);
  }
}

const cannotBeEmpty = (type: string): string =>
  `The AttributeValue for a key attribute cannot contain an empty ${type === 'S' ? 'string' : 'binary'} value.`;

export function checkNotEmpty({ name, type }: KeyAttribute, value: Value): void {
  if (value[type] === '') throw new EmptyKey(`${cannotBeEmpty(type)} Key: ${name}`);
}

export const hasTypes = (item: Item, attributes: readonly KeyAttribute[]): boolean =>
  attributes.every(({ name, type }) => attribute(item, name)?.[type] !== undefined);

/** Validates the `Key` of a request, which must have no other attributes. */
export function checkKey(table: Definition, key: Item): void {
  if (Object.keys(key).length !== keyAttributes(table).length) throw invalid(WRONG_KEY);
  checkKeyAttributes(table, key);
}

export function checkKeyAttributes(table: Definition, item: Item): void {
  const attributes = keyAttributes(table);
  if (!hasTypes(item, attributes)) throw invalid(WRONG_KEY);
  for (const each of attributes) checkNotEmpty(each, item[each.name]!);
  if (keyBytes(item, table.partition) > PARTITION_KEY_BYTES_MAX)
    throw invalidParameter(`Size of hashkey has exceeded the maximum size limit of${PARTITION_KEY_BYTES_MAX} bytes`);
  if (keyBytes(item, table.sort) > SORT_KEY_BYTES_MAX)
    throw invalidParameter(`Aggregated size of all range keys has exceeded the size limit of ${SORT_KEY_BYTES_MAX} bytes`);
}

/** Validates the table keys and index keys of an item to put. */
export function checkItem(table: Definition, item: Item): void {
  for (const { name, type } of keyAttributes(table)) {
    const value = attribute(item, name);
    if (!value) throw invalidParameter(`Missing the key ${name} in the item`);
    if (typeOf(value) !== type) throw invalidParameter(`Type mismatch for key ${name} expected: ${type} actual: ${typeOf(value)}`);
  }
  checkKeyAttributes(table, item);
  checkIndexKeys(table, item);
}

/** Pass `before` for an update: unchanged attributes may predate the index, so they are not checked. `visibleIndexes` omits the internal TTL index. */
export function checkIndexKeys(table: Definition, item: Item, before?: Item): void {
  for (const index of visibleIndexes(table).sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const isChanged = ({ name }: KeyAttribute): boolean => Object.hasOwn(item, name) && !isEqual(item[name], attribute(before, name));
    for (const each of keyAttributes(index).filter(isChanged)) checkIndexKey(index, each, item[each.name]!, before !== undefined);
    for (const [attributes, bytesMax] of [
      [index.partition, PARTITION_KEY_BYTES_MAX],
      [index.sort, SORT_KEY_BYTES_MAX],
    ] as const) {
      const changed = attributes.find(isChanged);
      const bytes = attributes.reduce((sum, { name }) => sum + valueBytes(attribute(item, name) ?? { S: '' }), 0);
      if (changed && bytes > bytesMax)
        throw invalidParameter(
          `Size limit exceeded for Index Key ${changed.name} Actual Size: ${bytes} bytes Max Size: ${bytesMax} bytes IndexName: ${index.name}`,
        );
    }
  }
}

function checkIndexKey(index: Index, { name, type }: KeyAttribute, value: Value, isUpdate: boolean): void {
  if (typeOf(value) !== type)
    throw invalidParameter(`Type mismatch for Index Key ${name} Expected: ${type} Actual: ${typeOf(value)} IndexName: ${index.name}`);
  if (value[type] !== '') return;
  throw new EmptyKey(
    isUpdate
      ? `The update expression attempted to update a secondary index key to a value that is not supported. ${cannotBeEmpty(type)}`
      : `A value specified for a secondary index key is not supported. ${cannotBeEmpty(type)} IndexName: ${index.name}, IndexKey: ${name}`,
  );
}
