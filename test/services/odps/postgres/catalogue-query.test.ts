import { expect, test } from 'vitest';
import { sqlTokens } from '../../../../services/odps/core/sql-tokens.ts';
import { isCatalogueQuery } from '../../../../services/odps/postgres/catalogue-query.ts';

const isAboutCatalogue = (sql: string): boolean => isCatalogueQuery(sqlTokens(sql), (name) => ['version', 'array_upper'].includes(name));

test.each([
  'select 1 from pg_class c join pg_catalog.pg_type t on true, information_schema.tables',
  'select 1 from (pg_class c join "pg_type" t using (oid)), unnest(c.relacl) with ordinality a, pg_roles',
  'with mine(a) as (select oid from pg_class), other as materialized (from mine) select * from other',
  'select extract(year from created), a is distinct from b, [a, b] from pg_class order by a, b',
  "select 'sales'::regclass",
  "select cast('int4' as regtype)",
  'select version()',
  'select current_schema',
  'select pg_catalog.now()',
])('the catalogue answers: %s', (sql) => expect(isAboutCatalogue(sql)).toBe(true));

test.each([
  "select region from 'pangu://local/x.csv'",
  'select 1 as region, 2 as regclass, 3 as pg_count, 4 as information_schema, 5 as version',
  "select current_user, array_upper(a, 1) from read_csv('pangu://local/x.csv')",
  'select version() from "oss://bucket/x.csv"',
  'select (select max(pg_class) from own_tables), version()',
  'select * from pg_class c join pg_type t on true, eu.pg_orders',
  'with pg_sales as (select 1) select * from pg_sales',
  "select 'from pg_class' -- from pg_class",
  'insert into t select version()',
])('the engine answers: %s', (sql) => expect(isAboutCatalogue(sql)).toBe(false));
