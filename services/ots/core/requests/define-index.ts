/** Key schemas and indexes in `CreateTable` and `UpdateTable`. The `read…` functions parse them; the `to…` functions then validate them. */
import { invalid, invalidParameter } from '../errors.ts';
import type { Fields } from '../fields.ts';
import { asText } from '../json.ts';
import type { Index, KeyAttribute, KeySchema, Throughput } from '../table.ts';

export interface KeyElement {
  readonly name: string;
  readonly keyType: 'HASH' | 'RANGE';
}

export type IndexRequest = Pick<Index, 'name' | 'kind' | 'throughput'> & {
  readonly keys: readonly KeyElement[];
  readonly projection: Partial<Index['projection']>;
};

export const INDEXES_MAX = { global: 20, local: 5 } as const;
/** Maximum number of attributes in a global index's partition key, and in its sort key. */
const ATTRIBUTES_MAX = 4;
const ATTRIBUTE_NAME = { min: 1, max: 255 };

export function readAttributes(fields: Fields): KeyAttribute[] {
  return (fields.objects('AttributeDefinitions') ?? []).map((each) => ({
    name: each.require('AttributeName', 'AttributeType').text('AttributeName', ATTRIBUTE_NAME)!,
    type: each.oneOf('AttributeType', ['B', 'N', 'S'])!,
  }));
}

export function readKeys(fields: Fields, keysMax = 2): KeyElement[] {
  const keys = (fields.require('KeySchema').objects('KeySchema', { min: 1 }) ?? []).map((each) => ({
    name: each.require('AttributeName', 'KeyType').text('AttributeName', ATTRIBUTE_NAME)!,
    keyType: each.oneOf('KeyType', ['HASH', 'RANGE'])!,
  }));
  const shown = `[${keys.map(({ name, keyType }) => `KeySchemaElement(attributeName=${name}, keyType=${keyType})`).join(', ')}]`;
  if (keys.length > keysMax) fields.addViolation('KeySchema', shown, `Member must have length less than or equal to ${keysMax}`);
  return keys;
}

export function readThroughput(fields: Fields): Throughput | undefined {
  const given = fields.object('ProvisionedThroughput');
  if (!given) return undefined;
  const units = (name: string): number => given.require(name).integer(name, { min: 1 })!;
  return { WriteCapacityUnits: units('WriteCapacityUnits'), ReadCapacityUnits: units('ReadCapacityUnits') };
}

export function readIndex(fields: Fields, kind: 'global' | 'local'): IndexRequest {
  const keys = readKeys(fields, kind === 'global' ? 2 * ATTRIBUTES_MAX : 2);
  const given = fields.require('Projection', 'IndexName').object('Projection');
  const projection = {
    ProjectionType: given?.oneOf('ProjectionType', ['ALL', 'INCLUDE', 'KEYS_ONLY']),
    NonKeyAttributes: given?.list('NonKeyAttributes', { min: 1, max: 20 })?.map(asText),
  };
  return { kind, keys, projection, name: fields.name('IndexName')!, throughput: kind === 'global' ? readThroughput(fields) : undefined };
}

/** `allowsMultiple`: each key may have several attributes, which only global indexes allow. */
export function toKeySchema(keys: readonly KeyElement[], attributes: readonly KeyAttribute[], allowsMultiple = false): KeySchema {
  const names = keys.map(({ name }) => name);
  const definitionOf = (name: string): KeyAttribute | undefined => attributes.find((each) => each.name === name);
  if (attributes.length < keys.length) throw invalid('Invalid KeySchema: Some index key attribute have no definition');
  if (!names.every(definitionOf))
    throw invalidParameter(
      `Some index key attributes are not defined in AttributeDefinitions. Keys: [${names.join(', ')}], AttributeDefinitions: [${attributes.map(({ name }) => name).join(', ')}]`,
    );
  if (keys[0]!.keyType !== 'HASH') throw invalid('Invalid KeySchema: The first KeySchemaElement is not a HASH key type');
  if (keys.length === 2 && names[0] === names[1])
    throw invalid('Both the Hash Key and the Range Key element in the KeySchema have the same name');
  if (new Set(names).size < names.length) throw invalid('The KeySchema contains multiple key attributes with the same name');
  if (!allowsMultiple && keys[1]?.keyType === 'HASH')
    throw invalid('Invalid KeySchema: The second KeySchemaElement is not a RANGE key type');
  if (keys.some(({ keyType }, i) => keyType === 'HASH' && keys[i - 1]?.keyType === 'RANGE'))
    throw invalidParameter('All HASH key attributes must precede RANGE key attributes in the KeySchema');
  const withKeyType = (keyType: KeyElement['keyType']): KeyAttribute[] => {
    const some = keys.filter((each) => each.keyType === keyType).map(({ name }) => definitionOf(name)!);
    if (some.length > ATTRIBUTES_MAX)
      throw invalidParameter(`The KeySchema exceeds the maximum allowed number of ${keyType} key attributes`);
    return some;
  };
  return { partition: withKeyType('HASH'), sort: withKeyType('RANGE') };
}

export function toIndex({ keys, projection, ...request }: IndexRequest, attributes: readonly KeyAttribute[], id: number): Index {
  const schema = toKeySchema(keys, attributes, request.kind === 'global');
  const { ProjectionType, NonKeyAttributes } = projection;
  if (!ProjectionType) throw invalidParameter('Unknown ProjectionType: null');
  if ((ProjectionType === 'INCLUDE') !== (NonKeyAttributes !== undefined))
    throw invalidParameter(`ProjectionType is ${ProjectionType}, but NonKeyAttributes is ${NonKeyAttributes ? '' : 'not '}specified`);
  return { ...request, ...schema, id, projection: { ProjectionType, NonKeyAttributes }, isFilled: false };
}
