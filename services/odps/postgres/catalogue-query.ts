/** Decides from the tables, functions and types that a query uses whether it is for the emulated Postgres catalogue (`pg_catalog`). */
import { CATALOGUE_SCHEMAS } from '../core/catalogue-names.ts';
import type { Token } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';
import { REG_TYPE } from './catalogue-edits.ts';
import { type TableUse, tablesRead } from './tables-read.ts';

/** Functions that are called without parentheses. */
const SESSION_VALUE = /^(current|session)_(user|role|catalog|schema)$/;

const isCatalogueTable = ({ schema, name }: TableUse): boolean =>
  schema === undefined ? name.startsWith('pg_') : CATALOGUE_SCHEMAS.includes(schema);

export const readsCatalogueTable = (tokens: readonly Token[], name: string): boolean =>
  tablesRead(tokens).some((table) => isCatalogueTable(table) && table.name === name);

/** Whether a query uses a table, function or type of the catalogue. */
export const usesCatalogue = (tokens: readonly Token[]): boolean =>
  tablesRead(tokens).some(isCatalogueTable) || tokens.some((_, at) => isCatalogueName(tokens, at));

/**
 * Whether the emulated catalogue should answer: the query reads no user table or file, and needs something that only the catalogue has.
 * @param isFunction whether the catalogue defines a function of this name
 */
export function isCatalogueQuery(tokens: readonly Token[], isFunction: (name: string) => boolean): boolean {
  if (!['select', 'with', 'values', '('].some((word) => is(tokens[0], word)) || !tablesRead(tokens).every(isCatalogueTable)) return false;
  const isCall = ({ kind, value }: Token, at: number): boolean =>
    kind === 'word' && (is(tokens[at + 1], '(') ? isFunction(value) : SESSION_VALUE.test(value));
  return usesCatalogue(tokens) || tokens.some(isCall);
}

function isCatalogueName(tokens: readonly Token[], at: number): boolean {
  const { kind, value } = tokens[at]!;
  if (kind !== 'word' && kind !== 'quoted') return false;
  const [before, next] = [tokens[at - 1], tokens[at + 1]];
  if (CATALOGUE_SCHEMAS.includes(value)) return is(next, '.');
  if (value.startsWith('pg_')) return is(next, '(');
  return REG_TYPE.test(value) && (is(before, '::') || (is(before, 'as') && is(next, ')')));
}
