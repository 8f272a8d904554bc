/** Turns what a client was shown back into SQL, so that a plain DuckDB can say whether it is the value that was stored. */
import { quoted, quotedName } from '../../services/base/sql-quote.ts';
import type { Shape, TypedColumn } from './typed-tables.ts';

type Printed = null | boolean | number | string | Printed[] | { [name: string]: Printed };
export type Reader = (cell: Printed, shape: Shape) => string;

/** A relation of the rows. Each begins with its id. */
export function printedRows(rows: readonly (readonly unknown[])[], columns: readonly TypedColumn[], read: Reader): string {
  const values = rows.map(([id, ...cells]) => `(${[Number(id), ...columns.map(({ shape }, i) => read(cells[i] as Printed, shape))]})`);
  return `(values ${values.join(', ')}) as printed(id, ${columns.map(({ name }) => name)})`;
}

/** A value of `feitian sql --json`. */
export const fromJson: Reader = (cell, shape) => `cast(${cell === null ? 'null' : jsonSql(cell, shape)} as ${shape.sql})`;

function jsonSql(cell: Printed, shape: Shape): string {
  const object = cell as Record<string, Printed>;
  const items = cell as Record<string, Printed>[];
  switch (shape.kind) {
    case 'list':
      return `[${items.map((item) => fromJson(item, shape.item))}]`;
    case 'map':
      return `map([${items.map(({ key }) => fromJson(key!, shape.key))}], [${items.map(({ value }) => fromJson(value!, shape.value))}])`;
    case 'struct':
      return `struct_pack(${shape.fields.map(([name, field]) => `${quotedName(name)} := ${fromJson(object[name]!, field)}`)})`;
    case 'union': {
      const [name, member] = shape.fields.find(([name]) => name === object.tag)!;
      return `union_value(${quotedName(name)} := ${fromJson(object.value!, member)})`;
    }
    case 'leaf':
      if (shape.sql === 'INTERVAL') return `'${object.months} months ${object.days} days ${object.micros} microseconds'`;
      return shape.sql === 'GEOMETRY' ? `st_geomfromwkb(${quoted(String(cell))}::blob)` : quoted(String(cell));
  }
}

/** A cell of CSV, or of the table for people. */
export const fromText: Reader = (cell, shape) => {
  const isJson = cell !== null && (shape.kind !== 'leaf' || shape.sql === 'INTERVAL');
  return fromJson(isJson ? JSON.parse(String(cell)) : cell, shape);
};

/** A value in Postgres' text format. */
export const fromPostgres: Reader = (cell, shape) => {
  if (cell === null) return fromJson(null, shape);
  const text = String(cell);
  if (shape.kind === 'list' && text.startsWith('{')) {
    const items = [...text.slice(1, -1).matchAll(/"((?:[^"\\]|\\.)*)"|[^,]+/gs)].map(([all, inQuotes]) =>
      all === 'NULL' ? null : (inQuotes?.replace(/\\(.)/gs, '$1') ?? all),
    );
    return `cast([${items.map((item) => fromPostgres(item, shape.item))}] as ${shape.sql})`;
  }
  if (shape.kind !== 'leaf') return fromJson(JSON.parse(text), shape);
  if (shape.sql === 'BLOB') return `unhex('${text.slice(2)}')`;
  if (shape.sql === 'INTERVAL') return `'${text.replaceAll('+', '').replace(/(\d{10}):/, '$1 hours 00:')}'::interval`;
  return fromJson(/^(DATE|TIMESTAMP)/.test(shape.sql) ? text.replace(/^(\S+)(.*) BC$/, '$1 (BC)$2') : text, shape);
};
