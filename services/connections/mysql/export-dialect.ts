import { backquoted } from '../core/database-names.ts';
import type { ExportDialect, TargetColumn } from '../export-table.ts';
import { columnSql, sameKeySql } from './check-rows.ts';
import { literal } from './load-rows.ts';

const BYTES = /binary|blob/;

/** The server would print a float with too few digits, and a bit field as bytes. */
const exactSql = (sql: string, { baseType }: TargetColumn): string =>
  baseType === 'float' ? `${sql} * 1e0` : baseType === 'bit' ? `${sql} + 0` : sql;

export const dialect: ExportDialect = {
  quote: backquoted,
  sameKeySql,
  stagedValueSql: (assignment) => columnSql('c', assignment),
  hashSql(values) {
    const fields = values.map(([sql, column]) => `coalesce(sha2(cast(${exactSql(sql, column)} as binary), 256), '')`);
    return `cast(conv(left(sha2(concat_ws(',', ${fields.join(', ')}), 256), 15), 16, 10) as signed)`;
  },
  keyTextSql: (sql, column) => (BYTES.test(column.baseType) ? `hex(${sql})` : exactSql(sql, column)),
  keyValueSql(text, { baseType }) {
    if (BYTES.test(baseType)) return `unhex(${literal(text)})`;
    // A text would be compared with a number as a double.
    return /int$|^(decimal|bit)$/.test(baseType) && /^-?[\d.]+$/.test(text) ? text : literal(text);
  },
  packedHashesSql: "concat('[', group_concat(hash), ']')",
  joinUnpackedSql: (packed, other) => `json_table(${packed}, '$[*]' columns (hash bigint path '$')) as unpacked straight_join ${other}`,
};
