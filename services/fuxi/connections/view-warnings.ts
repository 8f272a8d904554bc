import type { DuckDBConnection } from '@duckdb/node-api';
import { asWarnings, type Notes } from '../../base/notes.ts';
import type { DatabaseSource, Snapshot } from '../../connections/database-contract.ts';
import { mapRows } from '../../datasets/duckdb/row-mapping.ts';
import { calledFunctions, nodesIn, parseSql } from '../../datasets/duckdb/syntax-tree.ts';
import type { RowHazard } from '../../datasets/row-mapping-contract.ts';
import { hazardWarnings, STAGING_ADVICE, withStandardQuotes } from '../core/reuse/row-hazards.ts';

/** Judges the views and stored functions of a source with `since`. The planner can't, because only containers may connect. */
export async function viewWarnings(
  connection: DuckDBConnection,
  { query }: DatabaseSource,
  { views = [], functions = [] }: Snapshot,
): Promise<Notes> {
  const hazards: RowHazard[] = [];
  for (const view of views) hazards.push(...(await mapRows(connection, withStandardQuotes(view))).hazards);
  const called = new Set<string>();
  for (const sql of functions.length > 0 ? views.concat(query ?? []) : []) {
    const calls = calledFunctions(nodesIn(await parseSql(connection, withStandardQuotes(sql))));
    for (const name of functions) if (calls.includes(name.toLowerCase())) called.add(name);
  }
  const lookup = `its source calls ${[...called].join(' and ')}, whose result may change while a row stays the same, so older rows can be outdated. ${STAGING_ADVICE}`;
  return asWarnings([...hazardWarnings('a view of its source', [...new Set(hazards)]), ...(called.size > 0 ? [lookup] : [])]);
}
