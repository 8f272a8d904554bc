/** Makes column names unique. SQL ignores case, so, as in DuckDB, a second `name` or `Name` becomes `Name_1`. */
export function uniqueNames(written: readonly string[]): string[] {
  const taken = new Set<string>();
  return written.map((name) => {
    let unique = name;
    for (let n = 1; taken.has(unique.toLowerCase()); n++) unique = `${name}_${n}`;
    taken.add(unique.toLowerCase());
    return unique;
  });
}

const SHOWN_MAX = 10;

/** A notice that lists the renamed columns. Without it, a query that names the second column would silently get the first. */
export function renamedNotes(written: readonly string[], names: readonly string[]): string[] {
  const renamed = written.flatMap((name, i) => (name === names[i] ? [] : [`${name} has become ${names[i]}`]));
  const more = renamed.length > SHOWN_MAX ? `, and ${renamed.length - SHOWN_MAX} more` : '';
  const why = 'an earlier column has that name, and SQL ignores case';
  return renamed.length > 0 ? [`${renamed.slice(0, SHOWN_MAX).join(', ')}${more}: ${why}`] : [];
}
