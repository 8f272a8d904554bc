/** Finds the CSV files of a job's project that its query names. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted } from '../../base/sql-quote.ts';
import { parseWithPivots } from '../../datasets/duckdb/pivot-tree.ts';
import { textOf } from '../../datasets/duckdb/regional-uses.ts';
import { expressionSql, type Node, nodesIn } from '../../datasets/duckdb/syntax-tree.ts';

export interface SentCsv {
  /** An SQL expression for a path, a pattern or a list of them. */
  pathsSql: string;
  /** The call has the option `skip`. */
  skipsRows: boolean;
  /** No option says how values are read, so DuckDB guesses that. */
  isGuessed: boolean;
  /** The call's option, in lowercase. */
  encoding?: string | undefined;
  /** Invalid text may be no error, as with `ignore_errors`. */
  mayAcceptAnyText?: boolean;
}

const CSV_READERS = ['read_csv', 'read_csv_auto'];
const VALUE_OPTION = /^(\w*format|\w*types|columns|all_varchar|auto_type_candidates)$/;
const SKIPS_ERRORS = /^(ignore_errors|store_rejects)$/;
const QUOTED = /(['"])(.*?)\1/g;

export const isSentPath = (path: string): boolean => !path.startsWith('/') && !path.includes('://');
const isSentCsv = (path: string): boolean => /\.[ct]sv(\.gz|\.zst)?$/i.test(path) && isSentPath(path);
const isCsvReader = ({ function_name: name }: Node): boolean => CSV_READERS.includes(String(name).toLowerCase());

export async function nameSentCsv(connection: DuckDBConnection, sql: string): Promise<SentCsv[]> {
  if (!/\.[ct]sv|read_csv/i.test(sql)) return [];
  const { statements } = await parseWithPivots(connection, sql);
  // Some pivots have no syntax tree, so every quoted path counts.
  if (!statements)
    return amongNames([...sql.matchAll(QUOTED)].map(([, , text = '']) => text)).map((named) => ({
      ...named,
      isGuessed: false,
      mayAcceptAnyText: true,
    }));
  const nodes = nodesIn(statements);
  const found = amongNames(nodes.filter(({ type }) => type === 'BASE_TABLE').map(qualifiedName));
  for (const call of nodes.filter(isCsvReader)) {
    const [paths, ...options] = call.children as Node[];
    if (paths) found.push({ pathsSql: await expressionSql(connection, paths), ...readOptions(options) });
  }
  return found;
}

function readOptions(options: readonly Node[]): Omit<SentCsv, 'pathsSql'> {
  const names = options.map(optionName);
  const encodingOption = options.find((option) => optionName(option) === 'encoding');
  const encoding = encodingOption && textOf(optionValue(encodingOption))?.toLowerCase();
  const isEncodingComputed = encodingOption !== undefined && encoding === undefined;
  return {
    skipsRows: names.includes('skip'),
    isGuessed: !names.some((name) => VALUE_OPTION.test(name)),
    encoding,
    mayAcceptAnyText: isEncodingComputed || names.some((name) => SKIPS_ERRORS.test(name)),
  };
}

const amongNames = (names: readonly string[]): SentCsv[] =>
  [...new Set(names)].filter(isSentCsv).map((path) => ({ pathsSql: quoted(path), skipsRows: false, isGuessed: true }));

/** DuckDB parses `sales.csv` without quotes as a schema and a table. */
export const qualifiedName = (table: Node): string => [table.catalog_name, table.schema_name, table.table_name].filter(Boolean).join('.');

/** `skip := 1` is parsed as an alias, and `skip = 1` as a comparison. */
export const optionName = ({ alias, left }: Node): string => String(alias || (left as Node | undefined)?.column_names).toLowerCase();
const optionValue = (option: Node): Node => (option.alias ? option : (option.right as Node));
