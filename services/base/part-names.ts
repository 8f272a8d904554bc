/** Whether a job gives this name to a file of its output: `part-00000`, with or without `extension`, such as `.csv`. */
export function isPartName(name: string, extension = ''): boolean {
  const [, rest] = /^part-\d{5,}(.*)$/s.exec(name) ?? [];
  return rest === '' || rest === extension;
}

/** A file whose name a task has chosen is known as the output of a job by this end of its version. */
export const TREE_VERSION_END = '.tree';

export const isTreeVersion = (version: string | undefined): boolean => version?.endsWith(TREE_VERSION_END) ?? false;
