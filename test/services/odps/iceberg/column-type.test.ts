import { DECIMAL, INTEGER, LIST, MAP, STRUCT, VARCHAR } from '@duckdb/node-api';
import { expect, test } from 'vitest';
import { fieldIds } from '../../../../services/odps/engine/field-ids.ts';
import { columnType } from '../../../../services/odps/iceberg/column-type.ts';

const typeOf = (type: string) => columnType({ id: 1, name: 'c', type });

test.each([
  ['BIGINT', 'long'],
  ['DECIMAL(38,0)', 'decimal(38, 0)'],
  ['TIMESTAMP', 'timestamp'],
  ['TIMESTAMP WITH TIME ZONE', 'timestamptz'],
  ['JSON', 'string'],
  ['USMALLINT', 'int'],
  ['TIMESTAMP_NS', 'timestamp_ns'],
  ["ENUM('a')", 'string'],
  ['INTEGER[]', { type: 'list', 'element-id': 16385, element: 'int', 'element-required': false }],
])('%s is %j', (type, expected) => {
  expect(typeOf(type)).toEqual(expected);
});

test.each([
  ['UINTEGER', 'long'],
  ['UBIGINT', 'decimal(20, 0)'],
  ['HUGEINT', 'decimal(38, 0)'],
  ['INTERVAL', 'string'],
  ['TIME WITH TIME ZONE', 'string'],
  ['VARIANT', 'binary'],
])('%s is %j, unless an earlier release has stored it', (type, expected) => {
  expect(columnType({ id: 1, name: 'c', type, isPortable: true })).toEqual(expected);
  expect(() => typeOf(type)).toThrow(`To convert it, run: alter table … alter "c" type ${type}`);
});

test('fields keep their names, and have the ids that files have', () => {
  const names = ['from', 'a "b", c)', 'Größe[]'];
  const list = LIST(LIST(STRUCT({ x: INTEGER })));
  const type = STRUCT(Object.fromEntries(names.map((name, i) => [name, [list, MAP(list, DECIMAL(5, 2)), VARCHAR][i]!])));
  const found = columnType({ id: 3, name: 'c', type: String(type) });
  expect(found).toMatchObject({ type: 'struct', fields: names.map((name) => ({ name })) });
  const ids = (text: string): string[] => text.match(/\b49\d{3}\b/g)!;
  expect(ids(JSON.stringify(found))).toEqual(ids(fieldIds(type, 3)));
  expect(ids(JSON.stringify(found))).toHaveLength(11);
});
