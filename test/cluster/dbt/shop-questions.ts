/** The parts of the shop whose results depend on what they find in their database: kinds, spellings, names of databases, and `rowid`. */

import type { Random } from '../../../services/base/random.ts';
import { table } from './dbt-jobs.ts';

export const ASKED_SOURCES = [
  'create table raw."Events" (id integer not null, amount decimal(12, 2))',
  'create view raw."Paid" as from raw.orders select id',
  'create schema "Imports"',
  'create table "Imports"."Pay_0" as select 5 as amount',
  `create table "Imports".rates as from (values ('eur', 2), ('yen', 3)) as t(currency, rate)`,
  'create table "Imports".limits as select 7 as amount',
  'create table "Imports".unused as select 1 as n',
  // The statements run again after an undo, and a hook has changed this table by then.
  'create schema if not exists ops',
  "create table if not exists ops.loads (n bigint not null, origin varchar default 'dbt')",
];

/** A table or view that only a listing finds. */
export function newAskedTable(random: Random, number: number): string {
  const schema = ['raw', '"Imports"'][random.int(2)];
  return `create ${['table', 'table', 'view'][random.int(3)]} ${schema}."Pay_${number}" as select ${random.int(100)} as amount`;
}

/** Records all relations as a run finds them. */
export const LISTING_HOOK = `insert into shop.audit (event)
  select string_agg(concat_ws(' ', table_catalog, table_schema, table_name, table_type), ', ' order by table_schema, table_name)
  from information_schema.tables`;

const EVENTS = "{{ source('raw', 'events') }}";

export const ASKING_MODELS = {
  'models/all_payments.sql': table(`
    {% set found = run_query("select table_schema, table_name from information_schema.tables
      where table_catalog = '" ~ target.database ~ "' and table_name like 'Pay%' and table_type = 'BASE TABLE'") %}
    select '' as origin, 0 as amount, 0 as n where false
    {% for schema, name in found or [] %}
      {% set n = run_query('select count(*) from ' ~ schema ~ '.' ~ name)[0][0] %}
      union all select '{{ schema }}.{{ name }}', amount, {{ n }} from {{ schema }}.{{ name }}
    {% endfor %}`),
  'models/source_facts.sql': table(`
    {% set events = source('raw', 'events') %}
    select current_database() as own, '{{ events.database }}' as of_source, '{{ load_relation(events).type if execute }}' as kind,
      list(column_name || ' ' || is_nullable order by ordinal_position) as columns
    from information_schema.columns where table_schema = '{{ events.schema }}' and table_name = '{{ events.identifier }}'`),
  'models/last_events.sql': table(
    `select id, arg_max_null(amount, rowid) as amount, max(rowid) as position from ${EVENTS} group by id`,
    `pre_hook='{% if load_relation(this) %} truncate table {{ this }} {% endif %}',
     post_hook='insert into ops.loads (n) select count(*) from {{ this }}'`,
  ),
  'models/rounded.sql': `select id, cast((id * 100 + 50) * 1e-2 as integer) as n, id * 0.01 as exact from ${EVENTS} -- Halves.`,
  'models/rate_columns.sql': table('pivot imports.rates on currency using sum(rate)'),
  'models/python_limit.py': `def model(dbt, session):
    limits = session.table("impo" + "rts.limits")
    return session.sql("select max(amount) as amount from limits")`,
};
