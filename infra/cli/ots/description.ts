/** Fetches table descriptions from OTS, in DynamoDB's format, and displays them for `feitian ots ls` and `describe`. */
import type { KeyAttribute, KeySchema } from '../../../services/ots/core/table.ts';
import type { Ots } from '../../connect/ots.ts';
import { UsageError } from '../../terminal/action.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatTime } from '../../terminal/units.ts';

type DescribedKeys = readonly { AttributeName: string; KeyType: 'HASH' | 'RANGE' }[];

interface DescribedIndex {
  IndexName: string;
  KeySchema: DescribedKeys;
  Projection: { ProjectionType: string; NonKeyAttributes?: string[] };
  IndexStatus?: string;
  ItemCount: number;
  IndexSizeBytes: number;
}

/** The fields of DynamoDB's TableDescription that the commands use. */
export interface TableDescription {
  TableName: string;
  TableStatus: string;
  CreationDateTime: number;
  KeySchema: DescribedKeys;
  AttributeDefinitions: readonly { AttributeName: string; AttributeType: KeyAttribute['type'] }[];
  ItemCount: number;
  TableSizeBytes: number;
  GlobalSecondaryIndexes?: DescribedIndex[];
  LocalSecondaryIndexes?: DescribedIndex[];
  StreamSpecification?: { StreamViewType: string };
  DeletionProtectionEnabled: boolean;
}

export interface TimeToLive {
  TimeToLiveDescription: { TimeToLiveStatus: string; AttributeName?: string };
}

export const describeTable = async (ots: Ots, TableName: string): Promise<TableDescription> =>
  (await ots.call<{ Table: TableDescription }>('DescribeTable', { TableName })).Table;

const indexesOf = (table: TableDescription): DescribedIndex[] => [
  ...(table.GlobalSecondaryIndexes ?? []),
  ...(table.LocalSecondaryIndexes ?? []),
];

/** The key schema of the table, or of one of its indexes. */
export function keysOf(table: TableDescription, indexName?: string): KeySchema {
  const keyed = indexName === undefined ? table : indexesOf(table).find(({ IndexName }) => IndexName === indexName);
  if (!keyed) throw new UsageError(`${table.TableName} has no index ${indexName}; see: feitian ots describe ${table.TableName}`);
  const ofType = (keyType: string): KeyAttribute[] =>
    keyed.KeySchema.filter(({ KeyType }) => KeyType === keyType).map(({ AttributeName: name }) => ({
      name,
      type: table.AttributeDefinitions.find(({ AttributeName }) => AttributeName === name)!.AttributeType,
    }));
  return { partition: ofType('HASH'), sort: ofType('RANGE') };
}

export const formatKeys = (keys: readonly KeyAttribute[]): string => keys.map(({ name, type }) => `${name}:${type}`).join(' ');

function keyCells(table: TableDescription, indexName?: string): string[] {
  const { partition, sort } = keysOf(table, indexName);
  return [formatKeys(partition), formatKeys(sort)];
}

const COLUMNS = ['key', 'sort key', right('items'), right('bytes'), 'state'];

export const tableOfTables = (tables: readonly TableDescription[]): string =>
  renderTable(
    ['table', ...COLUMNS, 'made'],
    tables.map((table) => [
      table.TableName,
      ...keyCells(table),
      formatCount(table.ItemCount),
      formatBytes(table.TableSizeBytes),
      table.TableStatus.toLowerCase(),
      formatTime(table.CreationDateTime * 1_000),
    ]),
  );

export function showTable(table: TableDescription & TimeToLive): string {
  const { TimeToLiveStatus, AttributeName } = table.TimeToLiveDescription;
  const settings = renderTable(
    ['time to live', 'stream', 'protected from deletion'],
    [
      [
        AttributeName === undefined ? 'off' : `${AttributeName} (${TimeToLiveStatus.toLowerCase()})`,
        table.StreamSpecification?.StreamViewType ?? 'off',
        table.DeletionProtectionEnabled ? 'yes' : 'no',
      ],
    ],
  );
  const indexes = indexesOf(table).map((index) => [
    index.IndexName,
    ...keyCells(table, index.IndexName),
    formatCount(index.ItemCount),
    formatBytes(index.IndexSizeBytes),
    (index.IndexStatus ?? table.TableStatus).toLowerCase(),
    table.LocalSecondaryIndexes?.includes(index) ? 'local' : 'global',
    index.Projection.ProjectionType === 'ALL' ? 'all' : ['keys', ...(index.Projection.NonKeyAttributes ?? [])].join(', '),
  ]);
  const ofIndexes = indexes.length > 0 ? [renderTable(['index', ...COLUMNS, 'kind', 'attributes'], indexes)] : [];
  return [tableOfTables([table]), settings, ...ofIndexes].join('\n\n');
}
