import type { Planning } from './planning.ts';

const COLUMNS_SHOWN_MAX = 5;

/** The lines that follow a query's error: the columns whose type a value has decided. @param tables those that its columns follow from */
export async function possibleCauses(planning: Planning, tables: readonly string[]): Promise<string[]> {
  const states = await planning.services.sqlTables.mirrors.readOddStates(tables.filter((table) => planning.mayRead(table)));
  const sentences = states.flatMap(({ name: copy, oddColumns = [] }) => {
    const next = planning.mirrors.flatMap((mirror) => mirror.next).find(({ name }) => name === copy);
    // The request may have the line of `types` already.
    const kept = oddColumns.filter(
      (column) => !next || next.columns.some(({ name, type }) => name === column.name && type === column.type),
    );
    return kept.map(({ name, type, sentence }) =>
      planning.mayReadRows(copy)
        ? sentence
        : `${copy}.${name} has the type ${type}, because of a value that this key may not read. The mirror's "types" can set another`,
    );
  });
  const lines = sentences.slice(0, COLUMNS_SHOWN_MAX).map((sentence) => `A possible cause: ${sentence}`);
  if (sentences.length > lines.length) lines.push(`Values have decided the types of ${sentences.length - lines.length} more columns`);
  return lines;
}
