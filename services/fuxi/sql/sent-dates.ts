/** DuckDB reads the CSV and JSON files of a job's project itself, and leaves the dates that it does not recognise as text. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import type { TableColumn } from '../../datasets/contract.ts';
import { jsonColumns } from '../../datasets/core/json-reading.ts';
import { JsonShape, parseKeepingDigits } from '../../datasets/core/json-shape.ts';
import type { QueryAnalysis } from '../../datasets/duckdb/analyze-query.ts';
import { orderOfTextDates } from '../../datasets/duckdb/date-uses.ts';
import type { TableOfColumns } from '../../datasets/duckdb/other-references.ts';
import { nodesOfQueries, orders } from '../../datasets/duckdb/regional-uses.ts';
import { expressionSql, type Node } from '../../datasets/duckdb/syntax-tree.ts';
import { FuxiError } from '../contract.ts';
import { refuseGuessedJsonDates, SAMPLED_ROWS } from './guessed-dates.ts';
import { isSentPath, optionName, qualifiedName } from './name-sent-csv.ts';
import { runQuery } from './run-query.ts';

const TEXT_FILE = /\.([ct]sv|(nd)?json|jsonl)(\.gz|\.zst)?$/i;
const TEXT_READER = /^read_(csv|(nd)?json)(_auto)?$/i;
const TYPE_OPTION = /^(\w*types|columns|all_varchar)$/;

/** @returns the columns of these files that have ISO times as text. Errors: InvalidJob, if the query orders other dates as text; InputCorrupt. */
export async function checkSentDates(connection: DuckDBConnection, sql: string, analysis: QueryAnalysis): Promise<TableColumn[]> {
  if (!/[ct]sv|json/i.test(sql)) return [];
  const nodes = await nodesOfQueries(connection, [sql]);
  const isOrdered = nodes.some((node) => orders(node) || 'null_order' in node);
  const tables: TableOfColumns[] = [];
  for (const table of nodes.filter(({ type }) => type === 'BASE_TABLE' || type === 'TABLE_FUNCTION')) {
    const from = await sentTableSql(connection, table);
    const json = from && jsonCallOf(table, from);
    if (json) await refuseGuessedJsonDates(connection, json, analysis);
    // The query itself reports a file that can't be read.
    const columns = from && isOrdered ? await sampleColumns(connection, from, analysis).catch(() => []) : [];
    tables.push({ name: String(table.table_name), columns });
  }
  const refusal = await orderOfTextDates(connection, nodes, tables);
  if (refusal) throw new FuxiError('InvalidJob', `the SQL does not fit the input: ${refusal}`);
  return tables.flatMap(({ columns }) => columns.filter(({ times }) => times));
}

/** Undefined for other tables, and for a call that sets types. */
async function sentTableSql(connection: DuckDBConnection, table: Node): Promise<string | undefined> {
  const call = table.function as Node | undefined;
  if (!call) {
    const path = qualifiedName(table);
    return TEXT_FILE.test(path) && isSentPath(path) ? quoted(path) : undefined;
  }
  if (!TEXT_READER.test(String(call.function_name))) return undefined;
  const setsTypes = (call.children as Node[]).some((option) => TYPE_OPTION.test(optionName(option)));
  return setsTypes ? undefined : expressionSql(connection, call);
}

/** The call that reads a JSON table. Undefined for CSV, and for a call that says how dates are written. */
function jsonCallOf(table: Node, from: string): string | undefined {
  const call = table.function as Node | undefined;
  if (!call) return /json/i.test(TEXT_FILE.exec(qualifiedName(table))![1]!) ? `read_json(${from})` : undefined;
  const setsFormat = (call.children as Node[]).some((option) => /^((date|timestamp)_?format|maximum_depth)$/.test(optionName(option)));
  return /json/i.test(String(call.function_name)) && !setsFormat ? from : undefined;
}

const asText = (column: TableColumn): TableColumn => (column.dates ? { ...column, dates: { ...column.dates, staysText: true } } : column);

async function sampleColumns(connection: DuckDBConnection, from: string, { isStar, columns }: QueryAnalysis): Promise<TableColumn[]> {
  const described = await runQuery(connection, `describe from ${from}`);
  const fields = described.map(([name, type]) => {
    const isUsed = isStar || columns.has(String(name).toLowerCase());
    const isExamined = isUsed && /VARCHAR|JSON/.test(String(type));
    return `${quoted(String(name))}: ${isExamined ? quotedName(String(name)) : 'null'}`;
  });
  const rows = await runQuery(connection, `select to_json({${fields.join(', ')}})::varchar from ${from} limit ${SAMPLED_ROWS}`);
  const shape = new JsonShape();
  for (const [row] of rows) shape.add(parseKeepingDigits(String(row)));
  return jsonColumns(shape).map(asText);
}
