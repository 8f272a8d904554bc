/**
 * Ids that `feitian fs adopt` can give a file that it recovers from chunk files: the old one, or a second one if the tables have a file with that id
 * but without these chunks. They are fixed, so that leftovers of recovered files can be told from chunks that were never recovered.
 */
export function adoptedIds(file: string): string[] {
  return [file, `${file}-more`];
}
