/**
 * Finds the files, tables and past table versions (`states`) that a statement references, and the edits of its text that replace each reference with
 * one identifier, under which DuckDB will find the data. A reference's `first` and `last` are token indexes.
 */

import { createHash } from 'node:crypto';
import { isArchiveName, type Node, webAdvice } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import type { Edit } from '../core/edited-sql.ts';
import { isOtsName, type OtsName, otsName } from '../core/ots-name.ts';
import { type FileReading, READERS, readFileCall } from '../core/read-file-options.ts';
import { closingParenthesis, renameTables, replaceWithName, type TableReference } from '../core/rename-tables.ts';
import { sqlTokens, type Token } from '../core/sql-tokens.ts';
import { catalogueName, isSystemSchema, isTemporary, splitTableName } from '../core/table-name.ts';
import { refuseIn, TokenReader } from '../core/token-reader.ts';
import { cteReferences } from './cte-references.ts';
import { characterPosition } from './errors.ts';
import { type NamedState, removeAtClause } from './named-states.ts';
import { TARGET_TABLE } from './target.ts';

export interface NamedFiles extends FileReading {
  /** The name of the table under which the query reads these files. */
  name: string;
  /** 1-based position in the statement. */
  position: number;
}

export interface NamedTables {
  files: NamedFiles[];
  /** Names that may be catalogue tables or views: lowercase, and with the schema if one is written. */
  names: string[];
  /** The subset of `names` that may be OTS tables. */
  otsNames: OtsName[];
  states: NamedState[];
  /** The identifiers of all of these, in the order of the syntax tree. */
  identifiers: Set<string>;
  edits: Edit[];
  /** In a job: the paths of the files that were sent with it. */
  sentPaths: string[];
}

export interface NamingOptions {
  /** The table that an `update` or `delete` changes, which the generated statement references as TARGET_TABLE. */
  target?: string | undefined;
  /** A prefix that keeps the generated names of past versions distinct from those in other statements. */
  scope?: string;
  /** A prefix for the identifiers of tables and views. In a job, it keeps those that a view reads distinct from tasks. */
  prefix?: string;
  /** A job may write a path of Pangu without its cluster, and may read the files that were sent with it, which its container opens. */
  isJob?: boolean;
}

const CLUSTER_PATH = /^(pangu|oss|file):\/\//;

const SENT_FILE = /[/\\]|\.(csv|tsv|json|jsonl|ndjson|parquet|gz|zst)$/i;
/** Unlike `rates.csv`, such a name without quotes is a table in a schema. */
const SENT_ARCHIVE = /\.(xls[xm]|zip)$/i;
const WEB_PATH = /^https?:\/\//i;

export const isFileReaderCall = (node: Node): boolean =>
  node.type === 'TABLE_FUNCTION' && Object.hasOwn(READERS, String((node.function as Node).function_name).toLowerCase());

/** @param nodes all nodes of DuckDB's syntax tree, root first */
export function nameTables(
  sql: string,
  nodes: readonly Node[],
  { target, scope = '', prefix = '', isJob = false }: NamingOptions,
): NamedTables {
  const isInCluster = (path: string): boolean => CLUSTER_PATH.test(path) || (isJob && path.startsWith('/'));
  const isSent = (path: string): boolean =>
    isJob && !isInCluster(path) && !WEB_PATH.test(path) && !(SENT_ARCHIVE.test(path) && path.includes('://'));
  const found: NamedTables = { files: [], names: [], otsNames: [], states: [], identifiers: new Set(), edits: [], sentPaths: [] };
  const bytes = Buffer.from(sql);
  let lexed: Token[] | undefined;
  // Tokenise lazily: most statements need no edit, and a long one has many tokens.
  const tokens = (): Token[] => (lexed ??= sqlTokens(sql));
  const tables = nodes.filter((node) => isFileReaderCall(node) || node.type === 'BASE_TABLE' || node.type === 'SHOW_REF');
  const references: (() => TableReference)[] = [];
  const aliased = nodes.filter((node) => node.class === undefined && node.alias && node.table_name !== TARGET_TABLE);
  const aliases = new Set(aliased.map(({ alias }) => String(alias).toLowerCase()));
  const cteNodes = new Set(cteReferences(nodes[0]));
  // Deduplicate, because the parser copies some subqueries.
  for (const node of new Map(tables.map((node) => [`${node.query_location} ${node.table_name}`, node])).values()) {
    const byteOffset = Number(node.query_location ?? 0);
    const firstToken = (): number => {
      const start = String(bytes.subarray(0, byteOffset)).length;
      return tokens().findIndex((token) => token.start === start);
    };
    if (isFileReaderCall(node)) {
      const given = tokens()[firstToken() + 2]?.value ?? '';
      if (isSent(given)) {
        found.sentPaths.push(given);
        continue;
      }
      const call = tokens().slice(firstToken(), closingParenthesis(tokens(), firstToken() + 1) + 1);
      const files = readFileCall(new TokenReader(call, refuseIn(sql)));
      // The `types` of a job document refer to such a table by its number.
      const number = found.identifiers.size + 1;
      const name = `${files.path} (${isJob ? number : createHash('sha256').update(JSON.stringify(files)).digest('hex').slice(0, 12)})`;
      if (!isInCluster(files.path)) throw unknownFileError(files.path, characterPosition(sql, byteOffset));
      found.files.push({ ...files, name, position: characterPosition(sql, byteOffset) });
      found.identifiers.add(name);
      found.edits.push(replaceWithName(call[0]!, call.at(-1)!, name));
      continue;
    }
    if (target !== undefined && node.table_name === TARGET_TABLE) {
      // The generated query uses the table's own name as the alias, unless the user chose one.
      const hasAlias = node.alias !== splitTableName(target).table;
      if (hasAlias) aliases.add(String(node.alias).toLowerCase());
      else references.push(() => ({ first: firstToken(), last: firstToken() + 2, table: target, view: TARGET_TABLE, hasAlias }));
      continue;
    }
    const written = [node.catalog_name, node.schema_name, node.table_name].filter(Boolean).map(String);
    const path = written.join('.');
    const looksSent = SENT_FILE.test(path) || (written.length === 1 && SENT_ARCHIVE.test(path));
    if (looksSent && isSent(path)) {
      found.sentPaths.push(path);
      continue;
    }
    // DuckDB treats any name with a slash as a file.
    if (/[/\\]/.test(path)) {
      const position = characterPosition(sql, byteOffset);
      if (!isInCluster(path) || written.length > 1) throw unknownFileError(path, position);
      if (node.at_clause) throw new SqlError('InvalidSql', 'only tables have versions', { details: { position } });
      found.identifiers.add(path);
      found.files.push({ path, name: path, position });
      continue;
    }
    const name = written.slice(-2).join('.').toLowerCase();
    if (node.type === 'SHOW_REF' || (isSystemSchema(String(node.schema_name).toLowerCase()) && !isTemporary(name))) continue;
    const view = node.at_clause ? `/${scope}${found.states.length}` : cteNodes.has(node) ? name : prefix + name;
    const table = catalogueName(name);
    references.push(() => ({
      first: firstToken(),
      last: firstToken() + 2 * (written.length - 1),
      table,
      view,
      hasAlias: node.alias !== '',
    }));
    if (!cteNodes.has(node)) found.identifiers.add(view);
    if (node.at_clause) {
      const { unit } = node.at_clause as NamedState;
      const { wanted, edit } = removeAtClause(sql, tokens(), firstToken(), unit);
      found.states.push({ table, as: view, unit, wanted });
      found.edits.push(edit);
    } else if (!cteNodes.has(node)) {
      found.names.push(name);
      if (isOtsName(name)) found.otsNames.push(otsName(written.slice(-2).join('.')));
    }
  }
  const hasSchemas = nodes.some(({ type, schema_name: schema, column_names: names }) =>
    type === 'BASE_TABLE' ? schema !== '' : Array.isArray(names) && names.length > 2,
  );
  if (hasSchemas || prefix !== '' || found.states.length > 0)
    found.edits.push(
      ...renameTables(
        tokens(),
        references.map((reference) => reference()),
        aliases,
        refuseIn(sql),
      ),
    );
  return { ...found, names: [...new Set(found.names)], files: found.files.filter(isFirstWithName) };
}

const isFirstWithName = ({ name }: NamedFiles, i: number, all: readonly NamedFiles[]): boolean =>
  all.findIndex((each) => each.name === name) === i;

function unknownFileError(path: string, position: number): SqlError {
  const hint = "Files of the cluster are named 'pangu://<cluster>/<path>', 'oss://<bucket>/<key>' or 'file:///<shared directory>/<path>'.";
  const archive = isArchiveName(path) && `${path} is not in the cluster; copy it there with feitian fs put, and name its path`;
  const bucket = /^s3:\/\//i.test(path) && `a query can't name ${path}; a job reads a bucket with "input": { connection, path }`;
  const problem = webAdvice(path, 'pangu://<cluster>/') ?? (archive || bucket || `there is no table ${path}`);
  return new SqlError('UnknownTable', problem, { details: { position, hint } });
}
