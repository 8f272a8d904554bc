import type { DuckDBConnection } from '@duckdb/node-api';
import { hasCode } from '../../base/errors.ts';
import { nodesIn, parseSql } from '../../datasets/duckdb/syntax-tree.ts';
import { FuxiError } from '../contract.ts';
import { tableOptionsOf } from '../core/document/files-source.ts';
import type { FindSentArchives, SentArchives } from '../engine-contract.ts';

/** Finds the files of the project that a query reads with our own reader, and checks their options. Errors: InvalidJob. */
export async function nameSentTables(connection: DuckDBConnection, sql: string, findSentArchives: FindSentArchives): Promise<SentArchives> {
  if (!/\.(xls[xm]|zip)|keep_totals|encoding/i.test(sql)) return { sql, files: new Map() };
  const tables = nodesIn(await parseSql(connection, sql)).flatMap((node) => (node.type === 'BASE_TABLE' ? String(node.table_name) : []));
  try {
    const found = findSentArchives(sql, tables);
    for (const reading of found.files.values()) tableOptionsOf(reading);
    return found;
  } catch (error) {
    throw hasCode(error, 'InvalidSql') ? new FuxiError('InvalidJob', error.reason, { cause: error }) : error;
  }
}
