import { quoted, quotedName } from '../../base/sql-quote.ts';
import type { ExportDialect } from '../export-table.ts';
import { conversionOf, sameKeySql, ZONED } from './check-rows.ts';

export const dialect: ExportDialect = {
  quote: quotedName,
  sameKeySql,
  stagedValueSql: (assignment) => conversionOf(assignment).sql,
  hashSql(values) {
    const fields = values.map(([sql, { baseType }]) => (baseType === ZONED ? `(${sql}) at time zone 'UTC'` : sql));
    return `('x' || left(encode(sha256(convert_to(row(${fields.join(', ')})::text, 'UTF8')), 'hex'), 15))::bit(60)::bigint`;
  },
  keyTextSql: (sql) => `(${sql})::text`,
  keyValueSql: (text, { type }) => `${quoted(text)}::${type}`,
  packedHashesSql: 'array_agg(hash)::text',
  joinUnpackedSql: (packed, other) => `unnest(${packed}::bigint[]) as unpacked (hash) cross join ${other}`,
};
