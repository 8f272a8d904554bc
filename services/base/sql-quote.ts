/** Quotes a SQL string literal, for DuckDB and for Postgres with `standard_conforming_strings`. A backslash is an ordinary character. */
export const quoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/** Quotes a SQL identifier, such as the name of a table, column or role. */
export const quotedName = (name: string): string => `"${name.replaceAll('"', '""')}"`;
