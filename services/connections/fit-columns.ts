/** Fits the decimals of a table to a survey, and finds a row for each one that gets an unusual type. */
import { type DecimalDialect, fitDecimal, misfitOf, needsFitting, USUAL_DECIMAL } from './core/fit-decimal.ts';
import { SHOWN_CHARACTERS_MAX } from './core/refused-value.ts';
import type { TextRow } from './database-socket.ts';
import type { SourceColumn } from './mirror-contract.ts';

export interface SurveyedTable {
  link: { query(sql: string): Promise<TextRow[]> };
  dialect: DecimalDialect;
  relation: string;
  columns: readonly SourceColumn[];
  /** Its rows may differ in each query. */
  mayChange: boolean;
}

/** @param survey the row that `decimalRangesSql` has selected */
export async function fitColumns(table: SurveyedTable, survey: TextRow): Promise<SourceColumn[]> {
  const columns: SourceColumn[] = [];
  for (const [i, column] of table.columns.entries()) {
    const range = { min: survey[`min${i}`] ?? null, max: survey[`max${i}`] ?? null, scale: survey[`scale${i}`] ?? null };
    const fitted = needsFitting(column) ? fitDecimal(column, range, table.mayChange) : column;
    if (fitted.isFitted && fitted.type !== USUAL_DECIMAL) {
      const { filterSql, steadyType } = misfitOf(column, range, table.dialect);
      fitted.oddValue = { ...(await findRow(table, column, filterSql)), steadyType };
    }
    columns.push(fitted);
  }
  return columns;
}

async function findRow(
  { link, dialect, relation, columns }: SurveyedTable,
  { selectSql }: SourceColumn,
  filterSql: string,
): Promise<{ value?: string; key?: string }> {
  const key = columns.filter(({ isKey }) => isKey);
  const list = [selectSql, ...key.map(dialect.shownSql)].map((sql, i) => `${sql} as c${i}`);
  const [row] = await link.query(`select ${list.join(', ')} from ${relation} where ${filterSql} limit 1`);
  if (!row) return {};
  const [value, ...parts] = list.map((_, i) => String(row[`c${i}`]).slice(0, SHOWN_CHARACTERS_MAX));
  return { value: value!, ...(key.length > 0 && { key: key.map(({ name }, i) => `${name} = ${parts[i]}`).join(' and ') }) };
}
