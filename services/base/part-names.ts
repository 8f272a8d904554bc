/** Whether a job gives this name to a file of its output: `part-00000`, with or without `extension`, such as `.csv`. */
export function isPartName(name: string, extension = ''): boolean {
  const [, rest] = /^part-\d{5,}(.*)$/s.exec(name) ?? [];
  return rest === '' || rest === extension;
}
