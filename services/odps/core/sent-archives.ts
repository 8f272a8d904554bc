/**
 * Finds the workbooks and zip files of a job's project that its query names, and the CSV files that it reads with options that DuckDB lacks. DuckDB opens other
 * sent files by itself, but not these.
 */
import { DUCKDB_ENCODINGS } from '../../base/duckdb-encodings.ts';
import { type Edit, EditedSql } from './edited-sql.ts';
import { type FileReading, READERS, readFileCall } from './read-file-options.ts';
import { closingParenthesis, replaceWithName } from './rename-tables.ts';
import { sqlTokens, type Token } from './sql-tokens.ts';
import { is, isDistinctFrom, refuseIn, TokenReader } from './token-reader.ts';

export interface SentArchives {
  /** The query, with a name in place of each call that reads such a file. */
  sql: string;
  /** By the name that `sql` has for them. */
  files: Map<string, FileReading>;
}

const BEFORE_TABLE = ['from', 'join', 'pivot', 'unpivot'];

const isSent = (path: string): boolean => !path.startsWith('/') && !path.includes('://');
const isSentArchive = (path: string): boolean => /\.(xls[xm]|zip)$/i.test(path) && isSent(path);
const namesSentFile = (token: Token | undefined): boolean => (token?.kind === 'string' || token?.kind === 'quoted') && isSent(token.value);
const namesSentArchive = (token: Token | undefined): boolean => namesSentFile(token) && isSentArchive(token!.value);

function needsOwnReader(call: readonly Token[]): boolean {
  const at = call.findIndex((token) => is(token, 'encoding'));
  const encoding = at < 0 ? undefined : call.slice(at).find(({ kind }) => kind === 'string');
  return call.some((token) => is(token, 'keep_totals')) || (encoding !== undefined && !DUCKDB_ENCODINGS.has(encoding.value.toLowerCase()));
}

/** @param tables the table names in the query's syntax tree. A pivot has no tree, so keywords count too. Errors: InvalidSql. */
export function findSentArchives(sql: string, tables: readonly string[]): SentArchives {
  const tokens = sqlTokens(sql);
  const files = new Map<string, FileReading>(tables.filter(isSentArchive).map((path) => [path, { path }]));
  const edits: Edit[] = [];
  for (const [i, token] of tokens.entries()) {
    const next = tokens[i + 1];
    if (next && namesSentArchive(next) && BEFORE_TABLE.some((word) => is(token, word)) && !isDistinctFrom(tokens, i))
      files.set(next.value, { path: next.value });
    if (!Object.hasOwn(READERS, token.value) || !is(next, '(') || !namesSentFile(tokens[i + 2])) continue;
    const call = tokens.slice(i, closingParenthesis(tokens, i + 1) + 1);
    if (!namesSentArchive(tokens[i + 2]) && !needsOwnReader(call)) continue;
    const reading = readFileCall(new TokenReader(call, refuseIn(sql)));
    const name = `${reading.path} (call ${edits.length + 1})`;
    files.set(name, reading);
    edits.push(replaceWithName(token, call.at(-1)!, name));
  }
  return { sql: new EditedSql(sql, 0, sql.length, edits).sql, files };
}
