/** Finds columns that may hold what `except` is meant to keep out, although each of its entries has a match. */

import { type Copy, type SourceTable, sourceNameOf } from '../../mirror-contract.ts';

const namesOf = (columns: readonly { name: string }[]): string[] => columns.map(({ name }) => name);

/** @returns clauses, each of which names the column */
export function possibleLeaks(table: SourceTable, copy: Copy | undefined, all: readonly SourceTable[]): string[] {
  return copy ? renamedColumns(table, copy) : repeatedColumns(table, all);
}

/** An entry goes on matching if it has a wildcard, or if a new column has got the old name. */
function renamedColumns(table: SourceTable, { state, columns }: Copy): string[] {
  const added = namesOf(table.columns).filter((name) => !namesOf(columns).includes(name));
  const present = namesOf(table.columns);
  for (const { name, position } of table.excepted) present.splice(position, 0, name);
  return state.excepted.flatMap(({ name, position }) => {
    const now = present.indexOf(name);
    const heirs = added.filter((each) => now < 0 || (now > position && each === present[position]));
    return heirs.map((heir) => `${sourceNameOf(table)}.${heir} may be the renamed ${name}, which "except" has left out`);
  });
}

/** A detached partition, a child, a backup and a view with `*` have all the columns of their table. */
function repeatedColumns(table: SourceTable, all: readonly SourceTable[]): string[] {
  const [copied, present] = [new Set(namesOf(table.columns)), new Set(namesOf([...table.columns, ...table.excepted]))];
  return all
    .filter(({ columns, excepted }) => excepted.length > 0 && [...columns, ...excepted].every(({ name }) => present.has(name)))
    .flatMap((other) =>
      namesOf(other.excepted)
        .filter((name) => copied.has(name))
        .map((name) => `${sourceNameOf(table)}.${name} may repeat ${sourceNameOf(other)}.${name}, which "except" leaves out`),
    );
}
