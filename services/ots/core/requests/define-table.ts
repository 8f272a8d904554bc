/** Parses DynamoDB's `CreateTable` into a table's definition. */
import { invalid, invalidParameter } from '../errors.ts';
import type { Fields } from '../fields.ts';
import { type Definition, type Index, type KeyAttribute, type KeySchema, keyNames } from '../table.ts';
import { INDEXES_MAX, type IndexRequest, readAttributes, readIndex, readKeys, toIndex, toKeySchema } from './define-index.ts';
import { readSettings, withSettings, withTags } from './table-settings.ts';

const LIST_NAMES = { global: 'GlobalSecondaryIndexes', local: 'LocalSecondaryIndexes' } as const;

export function defineTable(fields: Fields, { uuid, nowMs }: { uuid: string; nowMs: number }): { name: string; definition: Definition } {
  const name = fields.name('TableName');
  if (name === undefined) throw invalid("The parameter 'TableName' is required but was not present in the request");
  fields.throwIfInvalid();
  const settings = readSettings(fields);
  const keys = readKeys(fields);
  const attributes = readAttributes(fields.require('AttributeDefinitions'));
  const indexesOf = (kind: 'global' | 'local'): IndexRequest[] =>
    fields.objects(LIST_NAMES[kind])?.map((each) => readIndex(each, kind)) ?? [];
  const [global, local] = [indexesOf('global'), indexesOf('local')];
  fields.throwIfInvalid();
  if (settings.billing === 'PROVISIONED' && !settings.throughput)
    throw invalidParameter('ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED');

  const schema = toKeySchema(keys, attributes);
  for (const list of Object.values(LIST_NAMES)) if (fields.list(list)?.length === 0) throw invalidParameter(`List of ${list} is empty`);
  if (local.length > 0 && schema.sort.length === 0)
    throw invalidParameter('Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex');
  const indexes = [...local, ...global].map((each, i) => toIndex(each, attributes, i + 1));
  for (const index of indexes) checkIndex(index, schema, indexes, settings.billing === 'PAY_PER_REQUEST');
  if (local.length > INDEXES_MAX.local)
    throw invalidParameter(`Number of LocalSecondaryIndexes exceeds per-table limit of ${INDEXES_MAX.local}`);
  if (global.length > INDEXES_MAX.global)
    throw invalidParameter(`GlobalSecondaryIndex count exceeds the per-table limit of ${INDEXES_MAX.global}`);
  checkAllUsed(attributes, schema, indexes);
  if (settings.stream?.isEnabled === false && settings.stream.view)
    throw invalidParameter('Table is being created with a stream disabled, UpdateViewType should not be specified');

  const bare = { ...schema, uuid, createdAtMs: nowMs, attributes, indexes, lastIndexId: indexes.length, isProtected: false };
  return { name, definition: withSettings({ ...bare, tags: withTags([], fields) }, settings, nowMs) };
}

function checkIndex(index: Index, table: KeySchema, all: readonly Index[], isOnDemand: boolean): void {
  const { name, kind, sort } = index;
  const [indexHashKey, tableHashKey] = [index.partition[0]!.name, table.partition[0]!.name];
  if (kind === 'local' && sort.length === 0) throw invalidParameter(`Index KeySchema does not have a range key for index: ${name}`);
  if (kind === 'local' && indexHashKey !== tableHashKey)
    throw invalidParameter(
      `Index KeySchema does not have the same leading hash key as table KeySchema for index: ${name}. index hash key: ${indexHashKey}, table hash key: ${tableHashKey}`,
    );
  if (all.find((each) => each.name === name) !== index) throw invalidParameter(`Duplicate index name: ${name}`);
  if (isOnDemand && index.throughput)
    throw invalidParameter(`ProvisionedThroughput should not be specified for index: ${name} when BillingMode is PAY_PER_REQUEST`);
}

function checkAllUsed(attributes: readonly KeyAttribute[], table: KeySchema, indexes: readonly Index[]): void {
  const used = new Set([table, ...indexes].flatMap(keyNames));
  if (used.size === attributes.length) return;
  throw invalidParameter(
    indexes.length === 0
      ? 'Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions'
      : `Some AttributeDefinitions are not used. AttributeDefinitions: [${attributes.map(({ name }) => name).join(', ')}], keys used: [${[...used].join(', ')}]`,
  );
}
