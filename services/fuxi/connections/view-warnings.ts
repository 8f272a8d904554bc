import type { DuckDBConnection } from '@duckdb/node-api';
import { asWarnings, type Notes } from '../../base/notes.ts';
import { mapRows } from '../../datasets/duckdb/row-mapping.ts';
import type { RowHazard } from '../../datasets/row-mapping-contract.ts';
import { hazardWarnings, withStandardQuotes } from '../core/reuse/row-hazards.ts';

/** Judges the views that a source with `since` reads. The planner can't, because only containers may connect. @param views their queries */
export async function viewWarnings(connection: DuckDBConnection, views: readonly string[] = []): Promise<Notes> {
  const hazards: RowHazard[] = [];
  for (const view of views) hazards.push(...(await mapRows(connection, withStandardQuotes(view))).hazards);
  return asWarnings(hazardWarnings('a view of its source', [...new Set(hazards)]));
}
