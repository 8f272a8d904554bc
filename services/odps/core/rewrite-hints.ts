/** Jobs and queries share the code that reads files, whose error hints name fields of a job document. These rules rewrite the hints for SQL. */
const REWRITES: readonly [RegExp, string][] = [
  [/set "header": (true|false) in "table"/, "write read_csv('…', header = $1)"],
  [/Read them as inputs of their own, or set "header" in "table"/, "Read them as tables of their own, or write read_csv('…', header = …)"],
  [/set "thousands": "\." in "table"/, "write read_csv('…', thousands = '.')"],
  [/set "encoding" in "table"/, "write read_csv('…', encoding = '…')"],
  [/"table": \{ "encoding": "windows-1252" \} beside "format"/, "read_csv('…', encoding = 'windows-1252')"],
  [/with "format": "parquet"/, "with read_parquet('…')"],
  [/What helps is "table": \{"types":(.*)\} beside the "format" of .*/s, "Set its type, as in read_csv('…', types = $1)"],
];

export const rewriteHintsForSql = (message: string): string => REWRITES.reduce((text, [job, sql]) => text.replace(job, sql), message);
