/** Quotes a SQL string literal, for DuckDB and for Postgres with `standard_conforming_strings`. A backslash is an ordinary character. */
export const quoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;

export const quotedName = (name: string): string => `"${name.replaceAll('"', '""')}"`;
