import type { DuckDBConnection } from '@duckdb/node-api';
import type { QueryStage } from '../query-contract.ts';
import { runQuery } from './run-query.ts';

const SAMPLE_ROWS = 100_000;
/** Groups per row, from which on aggregating costs more than it saves. */
const GROUPS_SHARE_MAX = 0.6;

/** Leaves out the first step of an aggregation if it would hardly reduce this instance's rows. The first rows settle most cases. */
export async function chooseQuery(connection: DuckDBConnection, { sql, unaggregated }: QueryStage): Promise<string> {
  if (!unaggregated) return sql;
  for (const limit of [`limit ${SAMPLE_ROWS}`, '']) {
    const [[share] = []] = await runQuery(
      connection,
      `select approx_count_distinct(hash) / count(*) from (${unaggregated.groups} ${limit})`,
    );
    if (!(Number(share) > GROUPS_SHARE_MAX)) return sql;
  }
  return unaggregated.sql;
}
