/** Opens the table that an export writes. */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { quoted } from '../../base/sql-quote.ts';
import type { TableFormat } from '../../datasets/contract.ts';
import { writableRows } from '../../datasets/duckdb/writable-rows.ts';
import { exportPortOf } from '../connections-contract.ts';
import { ALL_COLUMNS, hasUnknownColumns, openInputTable, sideSources } from '../functions/open-input-table.ts';
import { planTableInput } from '../functions/planned-input.ts';
import { runQuery } from '../sql/run-query.ts';
import type { ConnectionAttempt } from './prepare-connection.ts';

const PART_SIZE = '256MB';

/** @returns a relation in DuckDB, or undefined if not even the columns are known */
export async function rowsToExport(
  { assignment, services, workspace, input, counts }: ConnectionAttempt,
  position = 0,
): Promise<string | undefined> {
  const name = exportPortOf(position);
  const source =
    position > 0
      ? (await sideSources([[name, assignment.sideInputs![name]!]], services))[0]
      : input.kind !== 'none' && { name, open: input, planned: await planTableInput(assignment.input, 0, services) };
  if (!source || (source.planned && hasUnknownColumns(source.planned))) return undefined;
  const table = await openInputTable(workspace.connection, source, ALL_COLUMNS, workspace.directory);
  await table?.fill(counts);
  return table && name;
}

/** Writes the rows as local files, and yields their paths in order. */
export async function* partsToExport(attempt: ConnectionAttempt, format: TableFormat): AsyncGenerator<string> {
  const { connection, directory } = attempt.workspace;
  const [relation, to] = [await rowsToExport(attempt), join(directory, 'parts')];
  if (relation === undefined) return;
  const rows = await writableRows(connection, relation, format);
  const [[count] = []] = await runQuery(
    connection,
    `copy (from ${rows}) to ${quoted(to)} (format ${format}, file_size_bytes '${PART_SIZE}', filename_pattern '{i}')`,
  );
  attempt.counts.recordsIn = Number(count);
  for (const name of (await readdir(to)).sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))) yield join(to, name);
}
