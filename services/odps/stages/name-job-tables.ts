/**
 * Finds the tables and the files of the cluster that the query of a job's task names. Unlike a client's query, it may also read the files that were
 * sent with the job, such as 'cities.csv', which DuckDB opens by itself, and it may write a path of Pangu without its cluster.
 */
import type { DuckDBConnection } from '@duckdb/node-api';
import { type Node, nodesIn, parseSql } from '../../datasets/client.ts';
import type { NamedTable, NamedTables } from '../../fuxi/sql-contract.ts';
import { SqlError } from '../contract.ts';
import { type Edit, EditedSql } from '../core/edited-sql.ts';
import { readFileCall } from '../core/read-file-options.ts';
import { closingParenthesis, renameTables, replaceWithName, type TableReference } from '../core/rename-tables.ts';
import { sqlTokens, type Token } from '../core/sql-tokens.ts';
import { catalogueName, isSystemSchema } from '../core/table-name.ts';
import { is, refuseIn, TokenReader } from '../core/token-reader.ts';
import { cteReferences } from '../engine/cte-references.ts';
import { isFileReaderCall } from '../engine/name-tables.ts';
import { tableConditions } from './table-conditions.ts';

const CLUSTER_PATH = /^(\/|(pangu|oss|file):\/\/)/;
const SENT_FILE = /[/\\]|\.(csv|tsv|json|jsonl|ndjson|parquet|gz|zst)$/i;

/** Errors: InvalidSql. */
export async function nameJobTables(connection: DuckDBConnection, sql: string): Promise<NamedTables> {
  const tokens = sqlTokens(sql);
  const parsed = await parseSql(connection, sql);
  const { statements } = parsed.error ? await parseSql(connection, withoutPivots(sql, tokens)) : parsed;
  const nodes = nodesIn(statements?.[0]?.node);
  const ctes = new Set(cteReferences(nodes[0]));
  const tables = new Map<string, NamedTable>();
  const edits: Edit[] = [];
  const references: TableReference[] = [];
  const found = nodes.filter((node) => (node.type === 'BASE_TABLE' && !ctes.has(node)) || isFileReaderCall(node));
  // A pivot's blanked parts may have further references.
  const conditions = tableConditions(parsed.error ? [] : nodes);
  // Deduplicate, because the parser copies some subqueries.
  for (const node of new Map(found.map((each) => [each.query_location, each])).values()) {
    const start = String(Buffer.from(sql).subarray(0, Number(node.query_location))).length;
    const first = tokens.findIndex((token) => token.start === start);
    if (isFileReaderCall(node)) {
      if (!CLUSTER_PATH.test(tokens[first + 2]?.value ?? '')) continue;
      const call = tokens.slice(first, closingParenthesis(tokens, first + 1) + 1);
      const files = readFileCall(new TokenReader(call, refuseIn(sql)));
      const name = `${files.path} (${tables.size + 1})`;
      tables.set(name, files);
      edits.push(replaceWithName(call[0]!, call.at(-1)!, name));
      continue;
    }
    const parts = namePartsOf(node);
    const written = parts.slice(-2).join('.');
    if (CLUSTER_PATH.test(written)) tables.set(written, { path: written });
    if (SENT_FILE.test(written) || isSystemSchema(String(node.schema_name).toLowerCase())) continue;
    if (node.at_clause) throw new SqlError('InvalidSql', 'a job reads the current version of a table; leave out "at"');
    const name = written.toLowerCase();
    // `public.sales` and `sales` are one table under two names.
    const isSameTable = (other: Node): boolean => other.type === 'BASE_TABLE' && lastNameOf(other) === lastNameOf(node);
    const filters = found.filter(isSameTable).map((reference) => conditions.get(reference) ?? []);
    tables.set(name, { name, table: catalogueName(name), ...(filters.every((each) => each.length > 0) ? { filters } : {}) });
    references.push({ first, last: first + 2 * (parts.length - 1), table: catalogueName(name), view: name, hasAlias: node.alias !== '' });
  }
  if (references.some(({ first, last }) => last > first)) edits.push(...renameTables(tokens, references, aliasesIn(nodes), refuseIn(sql)));
  return { tables: Object.fromEntries(tables), ...(edits.length > 0 ? { sql: new EditedSql(sql, 0, sql.length, edits).sql } : {}) };
}

const namePartsOf = (node: Node): string[] => [node.catalog_name, node.schema_name, node.table_name].filter(Boolean).map(String);

const lastNameOf = (node: Node): string => namePartsOf(node).join('.').split('.').at(-1)!.toLowerCase();

const aliasesIn = (nodes: readonly Node[]): Set<string> =>
  new Set(nodes.flatMap((node) => (node.class === undefined && node.alias ? [String(node.alias).toLowerCase()] : [])));

/**
 * DuckDB can't serialise `pivot t on …`, whose columns depend on the data. This replaces it by `from t`, and blanks the rest of the pivot, so that
 * every other token keeps its offset.
 */
function withoutPivots(sql: string, tokens: readonly Token[]): string {
  const blank = (text: string): string => ' '.repeat(Buffer.byteLength(text));
  let [edited, done] = ['', 0];
  for (const [i, token] of tokens.entries()) {
    const isStatement = i === 0 || is(tokens[i - 1], '(') || is(tokens[i - 1], ')');
    if (!is(token, 'pivot') || !isStatement || token.start < done) continue;
    let [on, end] = [-1, i + 1];
    for (; end < tokens.length && !is(tokens[end], ')'); end++) {
      if (is(tokens[end], '(')) end = Math.max(end, closingParenthesis(tokens, end));
      else if (on < 0 && is(tokens[end], 'on')) on = end;
    }
    if (on < 0) continue;
    const until = tokens[end]?.start ?? sql.length;
    edited += `${sql.slice(done, token.start)}from ${sql.slice(token.end, tokens[on]!.start)}${blank(sql.slice(tokens[on]!.start, until))}`;
    done = until;
  }
  return edited + sql.slice(done);
}
