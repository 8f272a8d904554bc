/**
 * Creates the DuckDB tables that one stage of a distributed query reads: this instance's part of stored tables, and rows from upstream stages. Most
 * tables are loaded whole (`fill`). A Parquet table is *sparse* instead: `choose` picks the columns and row groups that the query needs, and only
 * those are fetched.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import { withTableName } from '../../datasets/core/type-mismatch.ts';
import { LocalFiles, type UsedFiles } from '../../datasets/duckdb/local-files.ts';
import { openPlanner } from '../../datasets/duckdb/planner.ts';
import { derivePushdown } from '../../datasets/duckdb/query-reads.ts';
import { openTable, type SourceTable } from '../../datasets/duckdb/source-tables.ts';
import { asTableFiles } from '../../datasets/files/table-files.ts';
import { type SparseTable, sparseTable } from '../../datasets/parquet/sparse-parquet.ts';
import { partOfTable } from '../core/plan/stage-part.ts';
import type { QueryTablePlan } from '../query-contract.ts';
import { declareFunctions } from '../sql-functions/declare-functions.ts';
import { receiveRows } from './receive-rows.ts';
import type { StageRun } from './run-stage.ts';

export async function makeStageTables(connection: DuckDBConnection, run: StageRun): Promise<void> {
  const { plan, stage, counts, directory } = run;
  const tables: (SourceTable | SparseTable)[] = [];
  const used = new LocalFiles(directory, Number.POSITIVE_INFINITY).begin();
  for (const [i, [name, read]] of Object.entries(stage.reads).entries()) {
    const tableDirectory = join(directory, `table-${i}`);
    await mkdir(tableDirectory);
    if ('stage' in read) {
      const fill = async () =>
        void (await connection.run(
          `create temp view ${quotedName(name)} as ${await receiveRows(connection, name, read, run, tableDirectory)}`,
        ));
      tables.push({ name, columns: read.columns, fill });
      continue;
    }
    const part = partOfTable(plan.tables[read.table]!, stage, run.order.instance);
    if (part.format === 'parquet') tables.push(await openParquetPart(connection, name, part, run, used));
    else tables.push(withTableNameInErrors(read.table, await openText(connection, name, part, run, tableDirectory)));
  }
  const sparse = tables.some((table) => 'choose' in table);
  const reads = sparse ? await planReads(connection, run, tables) : undefined;
  for (const table of tables) {
    if (!('choose' in table)) {
      await table.fill(counts);
      continue;
    }
    const parts = await table.choose(reads!.get(table.name)!);
    counts.bytesIn += parts.bytes;
    counts.recordsIn += parts.rows;
    await parts.fetch();
  }
}

/** A stage uses short aliases for its tables, but errors must use the name from the user's query. */
const withTableNameInErrors = (name: string, table: SourceTable): SourceTable => ({
  ...table,
  fill: (counts) =>
    table.fill(counts).catch((error) => {
      throw withTableName(error, name);
    }),
});

async function planReads(
  connection: DuckDBConnection,
  { plan, stage, directory }: StageRun,
  tables: readonly (SourceTable | SparseTable)[],
) {
  const planner = await openPlanner(directory);
  try {
    await declareFunctions(planner.connection, plan.functions ?? []);
    return await derivePushdown(planner, connection, stage.sql, tables);
  } finally {
    planner.close();
  }
}

async function openText(
  connection: DuckDBConnection,
  name: string,
  part: QueryTablePlan,
  { services }: StageRun,
  directory: string,
): Promise<SourceTable> {
  const format = { kind: part.format };
  const pieces = (await services.fileInput(format)).pieces(part, 0);
  const analysis = { columns: new Set(part.namedColumns), isStar: part.isStar === true };
  return (await openTable(connection, name, { kind: 'files', format, pieces }, part, analysis, directory))!;
}

async function openParquetPart(
  connection: DuckDBConnection,
  name: string,
  part: QueryTablePlan,
  { services }: StageRun,
  used: UsedFiles,
): Promise<SparseTable> {
  const files = asTableFiles(await services.fileInput({ kind: 'parquet' }), part);
  return sparseTable(connection, name, files, part.table!.columns, { used, rowGroups: part.instances[0]! });
}
