import type { Command } from 'commander';
import { ignoreCodes } from '../../../services/base/errors.ts';
import { type Ots, onOts } from '../../connect/ots.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { quantity } from '../../terminal/units.ts';
import { verb } from '../shared/verb.ts';
import { describeTable, showTable, type TableDescription, type TimeToLive, tableOfTables } from './description.ts';
import { KEY_OPTION, type KeyOptions, newTable, SORT_OPTION } from './new-table.ts';

/** `feitian ots ls`, `describe`, `create` and `remove`. `--json` prints tables in the format of DynamoDB's DescribeTable. */
export function registerTables(ots: Command): void {
  verb(ots, 'ls', 'list the tables, their keys, and how much is in them', 'feitian ots ls', 'feitian ots ls --json').run(
    onOts,
    list,
    (tables) => (tables.length > 0 ? tableOfTables(tables) : 'there are no tables that you may use; make one with: feitian ots create'),
  );

  verb(ots, 'describe <table>', 'show the keys, indexes and settings of a table', 'feitian ots describe carts').run(
    onOts,
    async (ots, TableName: string) => ({
      ...(await describeTable(ots, TableName)),
      ...(await ots.call<TimeToLive>('DescribeTimeToLive', { TableName })),
    }),
    showTable,
  );

  verb(
    ots,
    'create <table>',
    'make a table. For indexes, streams and a time to live, use a DynamoDB client',
    'feitian ots create carts --key id',
    'feitian ots create readings --key device --sort at:N',
  )
    .requiredOption(...KEY_OPTION)
    .option(...SORT_OPTION)
    .run(onOts, async (ots, table: string, options: VerbOptions & KeyOptions) => {
      await ots.call('CreateTable', newTable(table, options));
      return { table };
    });

  verb(ots, 'remove <table>', 'remove an empty table', 'feitian ots remove carts', 'feitian ots remove carts --force')
    .option('--force', 'also if it has items, which are removed with it')
    .run(onOts, async (ots, TableName: string, { force }: VerbOptions & { force?: true }) => {
      const { ItemCount, DeletionProtectionEnabled } = await describeTable(ots, TableName);
      if (DeletionProtectionEnabled)
        throw new Error(
          `${TableName} is protected against deletion. To end that: aws dynamodb update-table --table-name ${TableName} --no-deletion-protection-enabled`,
        );
      if (ItemCount > 0 && !force)
        throw new Error(`${TableName} has ${quantity(ItemCount, 'item')}; --force removes the table with all in it`);
      await ots.call('DeleteTable', { TableName });
      return { removed: TableName };
    });
}

async function list(ots: Ots): Promise<TableDescription[]> {
  const tables: (TableDescription | undefined)[] = [];
  let ExclusiveStartTableName: string | undefined;
  do {
    const page = await ots.call<{ TableNames: string[]; LastEvaluatedTableName?: string }>('ListTables', { ExclusiveStartTableName });
    // A table may be removed meanwhile.
    tables.push(
      ...(await Promise.all(page.TableNames.map((name) => describeTable(ots, name).catch(ignoreCodes('ResourceNotFoundException'))))),
    );
    ExclusiveStartTableName = page.LastEvaluatedTableName;
  } while (ExclusiveStartTableName);
  return tables.filter((table) => table !== undefined);
}
