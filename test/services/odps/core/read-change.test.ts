import { expect, test } from 'vitest';
import { readChange } from '../../../../services/odps/core/read-change.ts';

/** Parts as their text. */
const read = (sql: string): unknown =>
  JSON.parse(JSON.stringify(readChange(sql)), (_, value) => (typeof value?.start === 'number' ? sql.slice(value.start, value.end) : value));

test.each([
  [
    'Create Table "My t" (a bigint not null, b decimal(10, 2), c struct(x int, y text[]) null) partitioned by (a);',
    {
      kind: 'create table',
      table: 'my t',
      spelling: 'My t',
      ifNotExists: false,
      columns: [
        { name: 'a', type: 'bigint', isRequired: true },
        { name: 'b', type: 'decimal(10, 2)', isRequired: false },
        { name: 'c', type: 'struct(x int, y text[])', isRequired: false },
      ],
      partitionedBy: ['a'],
    },
  ],
  [
    'create table if not exists t (a int) partitioned by (day date)',
    {
      kind: 'create table',
      table: 't',
      ifNotExists: true,
      columns: [
        { name: 'a', type: 'int', isRequired: false },
        { name: 'day', type: 'date', isRequired: false },
      ],
      partitionedBy: ['day'],
    },
  ],
  [
    'create table t partitioned by (a, b) as from x -- all',
    { kind: 'create table as', table: 't', ifNotExists: false, partitionedBy: ['a', 'b'], query: 'from x' },
  ],
  ['insert into t values (1)', { kind: 'insert', table: 't', overwrites: false, isByName: false, query: 'values (1)', rows: [['1']] }],
  [
    'insert into t(b, "A") (select 1, 2)',
    { kind: 'insert', table: 't', overwrites: false, isByName: false, columns: ['b', 'A'], query: '(select 1, 2)' },
  ],
  [
    'insert into t (with x as (select 1) from x)',
    { kind: 'insert', table: 't', overwrites: false, isByName: false, query: '(with x as (select 1) from x)' },
  ],
  [
    "insert overwrite table t partition (day = f('a', 1), hour) by name select 1",
    {
      kind: 'insert',
      table: 't',
      overwrites: true,
      partition: [{ column: 'day', value: "f('a', 1)" }, { column: 'hour' }],
      isByName: true,
      query: 'select 1',
    },
  ],
  [
    "update t as x set a = (b, [1, 2]), b = c is distinct from d where x.a = ',' -- where",
    {
      kind: 'update',
      table: 't',
      alias: 'x',
      set: [
        { column: 'a', value: '(b, [1, 2])' },
        { column: 'b', value: 'c is distinct from d' },
      ],
      where: "x.a = ','",
    },
  ],
  ['delete from t', { kind: 'delete', table: 't' }],
  [
    '/* all */ delete from t x where (select true where true)',
    { kind: 'delete', table: 't', alias: 'x', where: '(select true where true)' },
  ],
  ['truncate table t', { kind: 'truncate', table: 't' }],
  ['drop view if exists v', { kind: 'drop view', table: 'v', ifExists: true }],
  [
    'alter table t add b text',
    { kind: 'add column', table: 't', ifNotExists: false, column: { name: 'b', type: 'text', isRequired: false } },
  ],
  ['alter table t drop column if exists b', { kind: 'drop column', table: 't', column: 'b', ifExists: true }],
  ['alter table t rename a to b', { kind: 'rename column', table: 't', column: 'a', to: 'b' }],
  ['alter table t rename to B', { kind: 'rename table', table: 't', to: 'b' }],
  ['create or replace view v as select 1', { kind: 'create view', table: 'v', ifNotExists: false, replaces: true, query: 'select 1' }],
  ["comment on column t.a is 'it''s'", { kind: 'comment', table: 't', column: 'a', text: "it's" }],
  ['comment on table t is null', { kind: 'comment', table: 't', text: null }],
  [
    "create function Slug(title text, Max decimal(4, 1)) returns text immutable language python as $$it's$$ strict",
    {
      kind: 'create function',
      replaces: false,
      name: 'slug',
      parameters: [
        { name: 'title', type: 'text' },
        { name: 'Max', type: 'decimal(4, 1)' },
      ],
      returns: 'text',
      language: 'python',
      code: "it's",
      isStrict: true,
    },
  ],
  [
    "create or replace function f() returns decimal(4, 1) as '' language 'TypeScript'",
    {
      kind: 'create function',
      replaces: true,
      name: 'f',
      parameters: [],
      returns: 'decimal(4, 1)',
      language: 'typescript',
      code: '',
      isStrict: false,
    },
  ],
  ['drop function if exists F', { kind: 'drop function', name: 'f', ifExists: true }],
])('%s', (sql, expected) => {
  expect(read(sql)).toEqual(expected);
});

test.each(['select 1', 'with a as (select 1) from a', '"create" table', 'from delete', '', '-- drop table t', '(select 1)'])(
  '%j is no change',
  (sql) => {
    expect(readChange(sql)).toBeUndefined();
  },
);

test.each([
  ['drop table', 11, 'the statement ends where a name is expected'],
  ['drop table t; drop table u', 13, 'send one statement at a time'],
  ["insert into t values ('中', 'open)", 28, "' has no end"],
  ['insert t values (1)', 8, 'syntax error at or near "t": into is expected'],
  ['delete from t where', 20, 'a condition'],
  ['delete from t where true) or (true', 25, 'syntax error at or near ")": the end is expected'],
  ['update t set a = 1, where b', 21, 'syntax error at or near "where": a name is expected'],
  ['create table t (a int check (a > 0))', 23, 'not supported'],
  ['create table t (a int references u on delete cascade)', 36, 'no actions'],
  ['create table t (a int) partitioned by (days(a))', 44, 'by columns'],
  ['insert into t values (1) on conflict do nothing', 8, 'use merge'],
  ['delete from t using u union select 0, 0, 0', 23, 'the end is expected'],
  ['merge into t using u on true when matched and random() < 0.5 then delete when matched then do nothing', 102, 'random'],
  ['create temp table s.t (a int)', 23, 'no schema'],
  ['create function f(text) returns text', 23, 'a type'],
  ['create function "a b"() returns text', 17, 'letters, digits'],
  ['create function f() returns text language sql', 43, 'python or typescript'],
  ['create function f() returns text volatile', 34, 'the same'],
  ['create function f() returns text language python', 49, 'as and a program'],
  ['drop function f(text)', 16, 'without its parameters'],
])('%s is refused with its position', (sql, position, message) => {
  expect(() => readChange(sql)).toThrow(expect.objectContaining({ details: { position }, message: expect.stringContaining(message) }));
});
