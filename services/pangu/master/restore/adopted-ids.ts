/**
 * The ids that `feitian fs adopt` can give a file that it recovers from chunk files: the old id, or a second one if the tables have a file with the
 * old id but without these chunks. Fixed ids let it tell leftovers of recovered files from chunks that were never recovered.
 */
export function adoptedIds(file: string): string[] {
  return [file, `${file}-more`];
}
