/** Foresees the copies that a mirror's next run gives. */

import type { TableColumn } from '../../../datasets/contract.ts';
import {
  applyExcept,
  type Copy,
  type CopyState,
  columnSettings,
  copyNameOf,
  type MirrorProgram,
  namesTable,
  needsFitting,
  type SourceColumn,
  type SourceTable,
  USUAL_DECIMAL,
} from '../../mirror-contract.ts';

export interface NextCopy {
  name: string;
  source: { schema: string; name: string };
  columns: TableColumn[];
  /** The columns of its source that `except` leaves out. */
  excepted: string[];
}

/** @param tables the source's catalogue @param copies those that the schema has now */
export function copiesOfCatalogue(program: MirrorProgram, tables: readonly SourceTable[], copies: readonly Copy[]): NextCopy[] {
  const settings = columnSettings(tables, program);
  const copiesByName = new Map(copies.map((copy) => [copy.state.name, copy]));
  return tables.map((table) => {
    const name = copyNameOf(program.schema, table.name);
    const columns = table.columns.map((column) => ({
      name: column.name,
      type: settings.typeOf(table, column.name) ?? likelyType(table, column, copiesByName.get(name)),
    }));
    return { name, source: { schema: table.schema, name: table.name }, columns, excepted: table.excepted.map((each) => each.name) };
  });
}

/** The values decide the type of a long decimal, and a plan reads none. So it keeps the type that the last run has found. */
function likelyType({ identity }: SourceTable, column: SourceColumn, copy: Copy | undefined): string {
  if (!needsFitting(column)) return column.isList ? `${column.type}[]` : column.type;
  const last = copy?.columns.find(({ name }) => name === column.name)?.type;
  const wasFitted = last?.startsWith('DECIMAL(38,') || (last === 'VARCHAR' && copy?.state.identity === identity);
  return last && wasFitted ? last : USUAL_DECIMAL;
}

/** For a source that can't be asked: applies `tables`, `except` and `types` to the mirror's present copies. */
export function copiesOfLastRun(program: MirrorProgram, copies: readonly { state: CopyState; columns: TableColumn[] }[]): NextCopy[] {
  const tables = copies.map(({ state: { source }, columns }) => ({ schema: source.schema, name: source.name, columns }));
  const matched = tables.filter((table) => program.tables.some((pattern) => namesTable(pattern, table)));
  const { chosen } = applyExcept(matched, program);
  const settings = columnSettings(chosen, program);
  return chosen.map((table) => ({
    name: copyNameOf(program.schema, table.name),
    source: { schema: table.schema, name: table.name },
    columns: table.columns.map(({ name, type }) => ({ name, type: settings.typeOf(table, name) ?? type })),
    excepted: table.excepted.map(({ name }) => name),
  }));
}

/**
 * The columns that a copy would get if the mirror's fields stayed as they are: only the source's own changes apply.
 * @param keepsTypes whether `types` is unchanged
 */
export function columnsWithoutEdit(next: NextCopy, present: readonly TableColumn[], keepsTypes: boolean): TableColumn[] {
  return present.flatMap((column) => {
    const copied = next.columns.find(({ name }) => name === column.name);
    if (copied) return keepsTypes ? copied : column;
    return next.excepted.includes(column.name) ? column : [];
  });
}
