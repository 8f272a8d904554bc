/** The warnings about queries that can't be applied to only the rows that a cursor reads. */

import type { RowHazard } from '../../../datasets/row-mapping-contract.ts';

const CONSEQUENCES: Record<RowHazard, string> = {
  filter: 'has a filter, so a row that stops meeting the condition stays in the output',
  choice: 'chooses among rows, as distinct and limit do, so a row that is no longer chosen stays in the output',
  expansion:
    'can give several rows or none for one, as unnest or a join with a list of values can, so those that a changed row no longer gives stay in the output',
  join: 'has a join or a subquery, so the older rows do not follow changes of the other table',
  aggregate: 'has an aggregate or a window, whose values may depend on rows that the run does not read',
  volatile: 'uses the clock or another volatile function, so the older rows keep the values of the run that has read them',
  unknown: 'is not known to map each row to one row, so the output may keep outdated rows',
};

/** A full read does not help, because a merge removes no row. */
export const STAGING_ADVICE =
  'Copy the source\'s tables unchanged into tables of their own, and let another job replace the output from those, without "key" or "append"';

/** @param subject such as `its query` */
export const hazardWarnings = (subject: string, hazards: readonly RowHazard[]): string[] =>
  hazards.length === 0
    ? []
    : [`only changed rows are read, and ${subject} ${hazards.map((hazard) => CONSEQUENCES[hazard]).join('; it ')}. ${STAGING_ADVICE}`];

/** Lets DuckDB's parser read the quoted names of MySQL. Only the shape of the query matters. */
export const withStandardQuotes = (sql: string): string => sql.replaceAll('`', '"');
