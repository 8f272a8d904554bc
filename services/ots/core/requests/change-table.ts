/** Parses and applies DynamoDB's `UpdateTable`: settings and global indexes. */
import { invalid, invalidParameter, notFound } from '../errors.ts';
import type { Fields } from '../fields.ts';
import { type KeyAttribute, keyAttributes, keyNames, type Table, type Throughput, visibleIndexes } from '../table.ts';
import { INDEXES_MAX, type IndexRequest, readAttributes, readIndex, readThroughput, toIndex } from './define-index.ts';
import { NO_THROUGHPUT, readSettings, type SettingsRequest, withSettings } from './table-settings.ts';

type IndexChange =
  | { readonly kind: 'Create'; readonly name: string; readonly index: IndexRequest }
  | { readonly kind: 'Update'; readonly name: string; readonly throughput: Throughput }
  | { readonly kind: 'Delete'; readonly name: string };

/** @returns a function that applies the request to a table */
export function parseTableChange(fields: Fields, nowMs: number): (table: Table) => Table {
  const [settings, attributes] = [readSettings(fields), readAttributes(fields)];
  const changes = (fields.objects('GlobalSecondaryIndexUpdates') ?? []).flatMap(readIndexChanges);
  fields.throwIfInvalid();
  if (changes.length === 0 && Object.values(settings).every((each) => each === undefined))
    throw invalid(
      'At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates or SSESpecification or ReplicaUpdates is required',
    );
  const twice = changes.find((change) => changes.find(({ name }) => name === change.name) !== change);
  if (twice) throw invalidParameter(`Only one global secondary index update per index is allowed simultaneously. Index: ${twice.name}`);
  return (table) => {
    checkThroughput(table, settings);
    const changed = changes.reduce((before, change) => withIndexChange(before, change, attributes), withSettings(table, settings, nowMs));
    const used = new Set([changed, ...visibleIndexes(changed)].flatMap(keyNames));
    return { ...changed, attributes: changed.attributes.filter(({ name }) => used.has(name)) };
  };
}

function readIndexChanges(fields: Fields): IndexChange[] {
  const changes = (['Create', 'Update', 'Delete'] as const).flatMap((kind): IndexChange[] => {
    const change = fields.object(kind);
    if (!change) return [];
    if (kind === 'Create') {
      const index = readIndex(change, 'global');
      return [{ kind, name: index.name, index }];
    }
    const name = change.require('IndexName').name('IndexName')!;
    return [kind === 'Delete' ? { kind, name } : { kind, name, throughput: readThroughput(change.require('ProvisionedThroughput'))! }];
  });
  if (changes.length > 0) return changes;
  throw invalidParameter(
    'One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, GlobalSecondaryIndexUpdate.Delete must not be null',
  );
}

function checkThroughput({ throughput: old }: Table, { billing, throughput }: SettingsRequest): void {
  if (!old && !billing && throughput) throw invalidParameter(NO_THROUGHPUT);
  if (billing === 'PROVISIONED' && !throughput)
    throw invalidParameter('ProvisionedThroughput must be specified when BillingMode is PROVISIONED');
  if (!old || billing === 'PAY_PER_REQUEST') return;
  const { ReadCapacityUnits: reads, WriteCapacityUnits: writes } = old;
  if (throughput?.ReadCapacityUnits !== reads || throughput.WriteCapacityUnits !== writes) return;
  throw invalid(
    'The provisioned throughput for the table will not change. The requested value equals the current value. ' +
      `Current ReadCapacityUnits provisioned for the table: ${reads}. Requested ReadCapacityUnits: ${reads}. ` +
      `Current WriteCapacityUnits provisioned for the table: ${writes}. Requested WriteCapacityUnits: ${writes}. ` +
      'Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.',
  );
}

function withIndexChange(table: Table, change: IndexChange, attributes: readonly KeyAttribute[]): Table {
  if (change.kind === 'Create') return withIndex(table, change.index, attributes);
  const old = table.indexes.find(({ name, kind }) => name === change.name && kind === 'global');
  if (!old) throw notFound(`Index ${change.name} for table ${table.name}`);
  if (change.kind === 'Delete') return { ...table, indexes: table.indexes.filter((each) => each !== old) };
  return { ...table, indexes: table.indexes.map((each) => (each === old ? { ...old, throughput: change.throughput } : each)) };
}

function withIndex(table: Table, request: IndexRequest, attributes: readonly KeyAttribute[]): Table {
  if (table.indexes.some(({ name }) => name === request.name)) throw invalidParameter(`Index already exists: ${request.name}`);
  if (table.indexes.filter(({ kind }) => kind === 'global').length >= INDEXES_MAX.global)
    throw invalidParameter(`GlobalSecondaryIndex count exceeds the per-table limit of ${INDEXES_MAX.global}`);
  const index = toIndex(request, attributes, table.lastIndexId + 1);
  const known = ({ name }: KeyAttribute): KeyAttribute | undefined => table.attributes.find((each) => each.name === name);
  const redefined = keyAttributes(index).find((each) => (known(each) ?? each).type !== each.type);
  if (redefined) throw invalidParameter(`Attributes cannot be redefined. ${redefined.name} already has the type ${known(redefined)!.type}`);
  const added = keyAttributes(index).filter((each) => !known(each));
  return { ...table, attributes: [...table.attributes, ...added], indexes: [...table.indexes, index], lastIndexId: index.id };
}
