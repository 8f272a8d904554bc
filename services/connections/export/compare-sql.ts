/** SQL that compares the staged rows with those of the target, `t`. */
import type { Assignment, ExportTable, TargetColumn } from '../export-table.ts';

export const keyOf = (assignments: readonly Assignment[]): Assignment[] => assignments.filter(({ isKey }) => isKey);
export const targetsOf = (assignments: readonly Assignment[]): TargetColumn[] => assignments.map(({ to }) => to);

export const storedSql = ({ dialect }: ExportTable, { name }: TargetColumn): string => `t.${dialect.quote(name)}`;

export const storedHashSql = (table: ExportTable, columns: readonly TargetColumn[]): string =>
  table.dialect.hashSql(columns.map((column) => [storedSql(table, column), column]));

export const stagedHashSql = ({ dialect }: ExportTable, assignments: readonly Assignment[]): string =>
  dialect.hashSql(assignments.map((each) => [dialect.stagedValueSql(each), each.to]));

/** Joins each staged row with the row that has its key. */
export const matchedSql = ({ stagedSql, sql, dialect }: ExportTable, assignments: readonly Assignment[]): string =>
  `${stagedSql} join ${sql} t on ${dialect.sameKeySql(keyOf(assignments))}`;

/** Unlike `<>`, hashes work for all types, and ignore collations. */
export const differsSql = (table: ExportTable, assignments: readonly Assignment[]): string =>
  `${storedHashSql(table, targetsOf(assignments))} <> ${stagedHashSql(table, assignments)}`;
