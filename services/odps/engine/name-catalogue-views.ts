import type { Node } from '../../datasets/client.ts';
import { quoted } from '../../datasets/client.ts';
import { CATALOGUE_SCHEMAS, catalogueIdentifier } from '../core/catalogue-names.ts';
import type { Edit } from '../core/edited-sql.ts';
import { renameTables, type TableReference } from '../core/rename-tables.ts';
import { sqlTokens, type Token } from '../core/sql-tokens.ts';
import { DEFAULT_SCHEMA } from '../core/table-name.ts';
import { is, refuseIn } from '../core/token-reader.ts';

export interface NamedCatalogueViews {
  /** Such as `information_schema.columns`. */
  catalogueViews: string[];
  /** They replace each view by its identifier. */
  edits: Edit[];
}

/** Finds the views of `information_schema` and `pg_catalog` that a query reads. @param nodes all nodes of DuckDB's syntax tree */
export function nameCatalogueViews(sql: string, nodes: readonly Node[]): NamedCatalogueViews {
  const found = nodes.filter((node) => node.type === 'BASE_TABLE' && CATALOGUE_SCHEMAS.includes(String(node.schema_name).toLowerCase()));
  if (found.length === 0) return { catalogueViews: [], edits: [] };
  const tokens = sqlTokens(sql);
  const bytes = Buffer.from(sql);
  // The parser copies some subqueries.
  const byOffset = new Map(found.map((node) => [Number(node.query_location), node]));
  const references = [...byOffset].map(([byteOffset, node]): TableReference => {
    const start = String(bytes.subarray(0, byteOffset)).length;
    const first = tokens.findIndex((token) => token.start === start);
    const table = `${node.schema_name}.${node.table_name}`.toLowerCase();
    return { first, last: first + (node.catalog_name ? 4 : 2), table, view: catalogueIdentifier(table), hasAlias: node.alias !== '' };
  });
  return {
    catalogueViews: [...new Set(references.map(({ table }) => table))],
    edits: [...renameTables(tokens, references, new Set(), refuseIn(sql)), ...currentSchemaEdits(tokens)],
  };
}

/** DuckDB calls its own schema `main`, so `table_schema = current_schema()` would match no table. */
const currentSchemaEdits = (tokens: readonly Token[]): Edit[] =>
  tokens.flatMap((token, i) => {
    if (!is(token, 'current_schema') || is(tokens[i - 1], '.') || is(tokens[i - 1], 'as')) return [];
    const last = is(tokens[i + 1], '(') ? tokens[i + 2]! : token;
    return { start: token.start, end: last.end, text: quoted(DEFAULT_SCHEMA) };
  });
