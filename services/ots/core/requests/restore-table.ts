/** Parses the request `RestoreTableToPointInTime`, and defines the restored table. The target time is in ms since 1970. */
import { invalid, invalidParameter } from '../errors.ts';
import { Fields } from '../fields.ts';
import { asNumber } from '../json.ts';
import { type Definition, type Index, keyNames, visibleIndexes } from '../table.ts';
import { tableNameOfArn } from './common.ts';
import { type IndexRequest, readIndex } from './define-index.ts';
import { NO_THROUGHPUT, readSettings, type SettingsRequest, withSettings } from './table-settings.ts';

/** How the restored table differs from its source; stored as JSON. An index list names the indexes to keep. */
export interface Overrides {
  readonly settings: SettingsRequest;
  readonly global?: readonly IndexRequest[] | undefined;
  readonly local?: readonly IndexRequest[] | undefined;
}

export interface RestoreRequest {
  readonly source: string;
  readonly target: string;
  readonly targetTime: number | 'latest';
  readonly overrides: Overrides;
}

export function parseRestore(fields: Fields): RestoreRequest {
  const [target, named] = [fields.require('TargetTableName').name('TargetTableName')!, fields.name('SourceTableName')];
  const indexesOf = (field: string, kind: 'global' | 'local') => fields.objects(field)?.map((each) => readIndex(each, kind));
  const [global, local] = [indexesOf('GlobalSecondaryIndexOverride', 'global'), indexesOf('LocalSecondaryIndexOverride', 'local')];
  fields.throwIfInvalid();
  if ((named !== undefined) === fields.has('SourceTableArn'))
    throw invalid('Invalid Request: Exactly one of SourceTableName and SourceTableArn must be given');
  const isLatest = fields.boolean('UseLatestRestorableTime') === true;
  if (isLatest === fields.has('RestoreDateTime'))
    throw invalid('Invalid Request: Exactly one of RestoreDateTime and UseLatestRestorableTime must be given');
  const targetTime = isLatest ? 'latest' : Math.round(asNumber(fields.raw('RestoreDateTime')) * 1_000);
  if (targetTime !== 'latest' && Number.isNaN(new Date(targetTime).getTime()))
    throw invalid('Invalid Request: RestoreDateTime is not a time');
  const source = named ?? tableNameOfArn(fields, 'SourceTableArn');
  return { source, target, targetTime, overrides: { settings: readOverriddenSettings(fields), global, local } };
}

function readOverriddenSettings(fields: Fields): SettingsRequest {
  if (fields.object('SSESpecificationOverride')?.boolean('Enabled'))
    throw invalid('Feitian does not encrypt tables; leave out SSESpecificationOverride, and encrypt the disks of Postgres');
  if (fields.list('VectorIndexOverride')?.length) throw invalid('Feitian has no vector indexes; leave out VectorIndexOverride');
  const names = ['BillingMode', 'ProvisionedThroughput', 'OnDemandThroughput'];
  const given = new Fields(Object.fromEntries(names.map((name) => [name, fields.raw(`${name}Override`)])));
  const settings = readSettings(given);
  given.throwIfInvalid();
  if (settings.billing === 'PAY_PER_REQUEST' && settings.throughput) throw invalidParameter(NO_THROUGHPUT);
  if (settings.billing === 'PROVISIONED' && !settings.throughput)
    throw invalidParameter('ProvisionedThroughputOverride must be specified when BillingModeOverride is PROVISIONED');
  return settings;
}

/** Placeholder for a deleted source table, until the replayed archive shows its definition. */
export const UNKNOWN_SOURCE: Definition = {
  uuid: '',
  createdAtMs: 0,
  partition: [],
  sort: [],
  attributes: [],
  indexes: [],
  lastIndexId: 0,
  tags: [],
  isProtected: false,
};

/** The definition of `source` without its stream, TTL, tags and deletion protection. Errors: ValidationException, if `overrides` has a new index. */
export function restoredDefinition(
  source: Definition,
  overrides: Overrides,
  identity: Pick<Definition, 'uuid' | 'createdAtMs'>,
): Definition {
  const { partition, sort, throughput, onDemand, tableClass } = source;
  const indexes = [...keptIndexes(source, 'local', overrides.local), ...keptIndexes(source, 'global', overrides.global)].map(
    (index, i) => ({ ...index, id: i + 1, isFilled: true }),
  );
  const used = new Set([source, ...indexes].flatMap(keyNames));
  const attributes = source.attributes.filter(({ name }) => used.has(name));
  const kept = { partition, sort, throughput, onDemand, tableClass, attributes, indexes, lastIndexId: indexes.length };
  return withSettings({ ...kept, ...identity, tags: [], isProtected: false, isCreating: true }, overrides.settings, identity.createdAtMs);
}

function keptIndexes(source: Definition, kind: 'global' | 'local', wanted: readonly IndexRequest[] | undefined): Index[] {
  const all = visibleIndexes(source).filter((index) => index.kind === kind);
  if (!wanted) return all;
  const unmatched = wanted.find((request) => !all.some((index) => isSameIndex(index, request)));
  if (unmatched) throw invalidParameter(`The source table had no ${kind} index ${unmatched.name} with this key and projection`);
  return all.flatMap((index) => {
    const request = wanted.find(({ name }) => name === index.name);
    return request ? [{ ...index, throughput: request.throughput ?? index.throughput }] : [];
  });
}

function isSameIndex(index: Index, { name, keys, projection }: IndexRequest): boolean {
  const shape = (names: readonly string[], { ProjectionType, NonKeyAttributes = [] }: IndexRequest['projection']): string =>
    JSON.stringify([names, ProjectionType, [...NonKeyAttributes].sort()]);
  const names = keys.map((key) => key.name);
  return name === index.name && shape(names, projection) === shape(keyNames(index), index.projection);
}
