/** Finds columns that may hold what `except` is meant to keep out, although each of its entries has a match. */

import { type Copy, type SourceTable, sourceNameOf } from '../../mirror-contract.ts';

/** A table as it is, or as the last run found it. */
interface Shape {
  source: string;
  copied: string[];
  excepted: SourceTable['excepted'];
  /** Both kinds of columns, in their order. */
  all: string[];
}

interface Leak {
  column: string;
  /** The excepted column whose values it may have. */
  of: string;
}

function shapeOf(source: string, columns: readonly { name: string }[], excepted: Shape['excepted']): Shape {
  const copied = columns.map(({ name }) => name);
  const all = [...copied];
  for (const { name, position } of excepted) all.splice(position, 0, name);
  return { source, copied, excepted, all };
}

/** @param copies those of this mirror. @param copyOf the one that a table has already. @returns a clause for each column */
export function possibleLeaks(
  tables: readonly SourceTable[],
  copies: readonly Copy[],
  copyOf: (index: number) => Copy | undefined,
): string[] {
  const shapes = tables.map((table) => shapeOf(sourceNameOf(table), table.columns, table.excepted));
  const earlierOf = ({ state, columns }: Copy): Shape => shapeOf(sourceNameOf(state.source), columns, state.excepted);
  // The copy of a table that vanished before the last run has an older run id than the others.
  const lastRuns = new Set(tables.flatMap((_, index) => copyOf(index)?.state.runId ?? []));
  const recent = copies.filter(({ state }) => lastRuns.size === 0 || lastRuns.has(state.runId));
  const guarded = [...shapes, ...recent.map(earlierOf)].filter(({ excepted }) => excepted.length > 0);
  const sources = new Set(shapes.map(({ source }) => source));
  return shapes.flatMap((shape, index) => {
    const [copy, present] = [copyOf(index), new Set(shape.all)];
    // A detached partition, a child, a backup, a renamed table and a view with `*` have the columns of their table.
    const isLike = ({ source, all, copied }: Shape): boolean => (sources.has(source) ? all : copied).every((name) => present.has(name));
    const leaks = copy
      ? renamedColumns(shape, earlierOf(copy))
      : guarded
          .filter(isLike)
          .flatMap((other) => [...repeatedColumns(shape, other), ...(sources.has(other.source) ? [] : renamedColumns(shape, other))]);
    const origins = new Map(leaks.map(({ column, of }) => [column, of]));
    return [...origins].map(([column, of]) => `${shape.source}.${column} may have the values of ${of}, which "except" keeps out`);
  });
}

const repeatedColumns = ({ copied }: Shape, { source, excepted }: Shape): Leak[] =>
  excepted.filter(({ name }) => copied.includes(name)).map(({ name }) => ({ column: name, of: `${source}.${name}` }));

/** An entry goes on matching if it has a wildcard, or if another column has got the old name. */
function renamedColumns({ copied, all }: Shape, before: Shape): Leak[] {
  return before.excepted.flatMap(({ name, position }) => {
    const now = all.indexOf(name);
    // Adding and dropping other columns can move it, but not past one of them.
    const hasTakenItsPlace = (column: string): boolean =>
      column === all[position] && before.all.slice(0, position).includes(column) !== position < now;
    const heirs = copied.filter((column) => (now < 0 ? !before.all.includes(column) : now !== position && hasTakenItsPlace(column)));
    return heirs.map((column) => ({ column, of: `${before.source}.${name}` }));
  });
}
