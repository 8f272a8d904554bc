/** Applies what a database ignores in its keys to the key of a merge, whose columns a query may have renamed or computed. */

import { type KeyColumn, type LooseColumn, looseColumnsOf } from '../keys-contract.ts';

export function followLooseColumns(
  key: readonly string[],
  defined: readonly KeyColumn[] = [],
  ofSource: readonly LooseColumn[] = [],
): { columns: LooseColumn[]; warnings: string[] } {
  const rename = (name: string): string => defined.find(({ copyOf }) => copyOf === name.toLowerCase())?.name ?? name;
  const renamed = ofSource.map((column) => ({ ...column, name: rename(column.name), uniqueWith: column.uniqueWith.map(rename) }));
  const columns = looseColumnsOf(key, renamed);
  const used = looseColumnsOf([...key, ...defined.flatMap(({ origins }) => origins)], ofSource);
  // A function or a view can rename the primary key without a trace.
  const likely = used.length > 0 ? used : ofSource.filter(({ isPrimary }) => isPrimary);
  const lost = likely.filter(({ name, isTrimmed }) => !isTrimmed && !columns.some((column) => column.name === rename(name)));
  const warnings = lost.map(
    ({ name }) =>
      `its source ignores letter case or trailing spaces in ${name}, but its "key" is not known to be that column, so a change of spelling may leave the old row beside the new one. A "key" of the source's unchanged columns avoids that`,
  );
  return { columns, warnings };
}
