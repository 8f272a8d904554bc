/** A query may name a nested key of JSON that no sample had. DuckDB's error has only the key, so this finds the object that lacks it. */
import { type ColumnType, parseType, TEXT, typeSql } from '../../base/column-type.ts';
import type { TableColumn } from '../contract.ts';
import { pathOfColumn, pathSegment } from '../core/key-paths.ts';

const MISSING_KEY = /Could not find key "(.*)" in struct/;
/** Each candidate binds the query once. */
const CANDIDATES_MAX = 200;

interface Candidate {
  path: string;
  type: ColumnType;
}

/**
 * Adds the key to one object after another, until the query finds it.
 * @param bind binds the query to the present types of `columns`, and returns its error
 * @returns advice, or undefined if the problem is another
 */
export async function explainUnsampledKey(
  problem: string,
  sql: string,
  columns: readonly TableColumn[],
  bind: () => Promise<string | undefined>,
): Promise<string | undefined> {
  const lowercaseKey = missingKeyOf(problem);
  if (lowercaseKey === undefined) return undefined;
  const key = spellingIn(sql, lowercaseKey);
  for (const column of columns.filter(({ mayLackKeys }) => mayLackKeys)) {
    const sampledType = column.type;
    const candidates = withKey(parseType(sampledType), pathOfColumn(column), key);
    for (const { path, type } of candidates.slice(0, CANDIDATES_MAX)) {
      column.type = typeSql(type);
      const remaining = await bind();
      column.type = sampledType;
      await bind();
      if (remaining !== problem) return adviceFor(path);
    }
  }
  return undefined;
}

const missingKeyOf = (problem: string): string | undefined => MISSING_KEY.exec(problem)?.[1]?.toLowerCase();

/** Keys of JSON are case-sensitive, and DuckDB's message is not. */
const spellingIn = (sql: string, key: string): string => sql.match(/[\p{L}\p{N}_]+/gu)?.find((word) => word.toLowerCase() === key) ?? key;

/** The type once for each of its structs, with the key added to that struct. */
function withKey(type: ColumnType, path: string, key: string): Candidate[] {
  if (type.kind === 'list') return withKey(type.item, path, key).map((found) => ({ ...found, type: { ...type, item: found.type } }));
  if (type.kind === 'map')
    return withKey(type.value, `${path}/*`, key).map((found) => ({ ...found, type: { ...type, value: found.type } }));
  if (type.kind !== 'struct') return [];
  const { fields } = type;
  const below = fields.flatMap(({ name, type: fieldType }, i) =>
    withKey(fieldType, path + pathSegment(name), key).map((found) => ({
      ...found,
      type: { ...type, fields: fields.with(i, { name, type: found.type }) },
    })),
  );
  const hasKey = fields.some(({ name }) => name.toLowerCase() === key.toLowerCase());
  if (hasKey) return below;
  return [{ path: path + pathSegment(key), type: { ...type, fields: [...fields, { name: key, type: TEXT }] } }, ...below];
}

function adviceFor(path: string): string {
  const types = JSON.stringify({ [path]: 'text' });
  return (
    `no sample of the files had the key ${path}. If other rows have it, give it a type such as text, bigint or json: ` +
    `set "types": ${types} in the "options" of the input, or for a path in a query write read_json('…', types = ${types})`
  );
}
