/** Builds DynamoDB's `TableDescription`. `isCreating`: an import or a restore is filling the table. `isFilled`: an index's backfill is complete. */
import type { Index, KeyAttribute, KeySchema, Table, Throughput } from './table.ts';

/** Item count and size of a table or an index. */
export interface Usage {
  readonly items: number;
  readonly bytes: number;
}

/** Usage by index id; 0 is the table itself. */
export type Usages = ReadonlyMap<number, Usage>;

export const REGION = 'local';

export const tableArn = (name: string): string => `arn:aws:dynamodb:${REGION}:000000000000:table/${name}`;

export const streamArn = (tableName: string, label: string): string => `${tableArn(tableName)}/stream/${label}`;

export const describeKeys = ({ partition, sort }: KeySchema): object[] => [
  ...partition.map(({ name }) => ({ AttributeName: name, KeyType: 'HASH' })),
  ...sort.map(({ name }) => ({ AttributeName: name, KeyType: 'RANGE' })),
];

export const describeAttributes = (attributes: readonly KeyAttribute[]): object[] =>
  attributes.map(({ name, type }) => ({ AttributeName: name, AttributeType: type }));

/** The fields `GlobalSecondaryIndexes` and `LocalSecondaryIndexes`. An empty list is omitted. */
export function describeIndexes(indexes: readonly Index[], describe: (index: Index) => object): object {
  const listOf = (kind: Index['kind']): object[] | undefined => {
    const some = indexes.filter((index) => index.kind === kind);
    return some.length > 0 ? some.map(describe) : undefined;
  };
  return { GlobalSecondaryIndexes: listOf('global'), LocalSecondaryIndexes: listOf('local') };
}

const describeThroughput = (throughput: Throughput | undefined): object => ({
  ReadCapacityUnits: 0,
  WriteCapacityUnits: 0,
  NumberOfDecreasesToday: 0,
  ...throughput,
});

export function describeTable(table: Table, usages: Usages, status = table.isCreating ? 'CREATING' : 'ACTIVE'): object {
  const { name, stream, throughput, restoredFrom } = table;
  const usageOf = (id: number): Usage => usages.get(id) ?? { items: 0, bytes: 0 };
  const describeIndex = (index: Index): object => ({
    IndexName: index.name,
    IndexArn: `${tableArn(name)}/index/${index.name}`,
    KeySchema: describeKeys(index),
    Projection: index.projection,
    ItemCount: usageOf(index.id).items,
    IndexSizeBytes: usageOf(index.id).bytes,
    ...(index.kind === 'global' && {
      IndexStatus: index.isFilled && status !== 'CREATING' ? 'ACTIVE' : 'CREATING',
      Backfilling: index.isFilled ? undefined : true,
      ProvisionedThroughput: describeThroughput(throughput && index.throughput),
    }),
  });
  return {
    TableName: name,
    TableId: table.uuid,
    TableArn: tableArn(name),
    TableStatus: status,
    CreationDateTime: table.createdAtMs / 1_000,
    KeySchema: describeKeys(table),
    AttributeDefinitions: describeAttributes(table.attributes),
    ItemCount: usageOf(0).items,
    TableSizeBytes: usageOf(0).bytes,
    ...describeIndexes(table.indexes, describeIndex),
    ProvisionedThroughput: describeThroughput(throughput),
    BillingModeSummary: throughput ? undefined : { BillingMode: 'PAY_PER_REQUEST' },
    OnDemandThroughput: table.onDemand,
    TableClassSummary: table.tableClass && { TableClass: table.tableClass },
    DeletionProtectionEnabled: table.isProtected,
    RestoreSummary: restoredFrom && {
      SourceTableArn: tableArn(restoredFrom.name),
      RestoreDateTime: restoredFrom.momentMs / 1_000,
      RestoreInProgress: table.isCreating === true,
    },
    ...(stream && {
      StreamSpecification: { StreamEnabled: true, StreamViewType: stream.view },
      LatestStreamArn: streamArn(name, stream.label),
      LatestStreamLabel: stream.label,
    }),
  };
}
