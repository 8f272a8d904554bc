const NAMED_MAX = 10;

interface FileColumns {
  path: string;
  names: readonly string[];
}

/** Whether some files are probably different tables: each lacks at least half of the other's columns. */
export function haveUnrelatedColumns([first, ...others]: readonly FileColumns[]): boolean {
  const known = new Set(first?.names.map((name) => name.toLowerCase()));
  return others.some(({ names }) => {
    const shared = names.filter((name) => known.has(name.toLowerCase())).length;
    return 2 * shared <= Math.min(names.length, known.size);
  });
}

/** Names the columns that only some of the files have. That is often a renamed column, whose sum would be too small. */
export function partialColumnNotes(files: readonly FileColumns[]): string[] {
  const columns = new Map<string, { name: string; paths: Set<string> }>();
  for (const { path, names } of files)
    for (const name of names) {
      const key = name.toLowerCase();
      if (!columns.has(key)) columns.set(key, { name, paths: new Set() });
      columns.get(key)!.paths.add(path);
    }
  const paths = [...new Set(files.map(({ path }) => path))];
  const partial = [...columns.values()].filter((column) => column.paths.size < paths.length);
  const [first] = partial;
  if (!first) return [];
  const names = partial.slice(0, NAMED_MAX).map(({ name }) => name);
  const more = partial.length > NAMED_MAX ? ` and ${partial.length - NAMED_MAX} more` : '';
  const example = paths.find((path) => !first.paths.has(path));
  return [`${names.join(', ')}${more}: found in only some of the files, and null for the others; ${example} has no ${first.name}`];
}
