/** A dbt project with each kind of model, and sources that change at random. No model depends on the clock or on the order of rows. */

import type { Random } from '../../../services/base/random.ts';
import { projectFile } from './dbt-jobs.ts';
import { ASKED_SOURCES, ASKING_MODELS, LISTING_HOOK, newAskedTable } from './shop-questions.ts';

export const SHOP_SCHEMAS = ['shop', 'shop_marts', 'history', 'ops'];
/** The project declares no source in the second. */
export const SOURCE_SCHEMAS = ['raw', 'Imports'];
/** Hooks append to them in each run. */
export const AUDIT_TABLES = ['ops.loads', 'shop.audit'];
export const SELECTIONS = ['+orders_merged', 'stg_orders+', 'totals customer_history', 'regions by_region', 'orders_appended spenders'];

const STATUSES = ['new', 'paid', 'sent'];
const STATUS_TYPE = `enum('${STATUSES.join("', '")}')`;
const CITIES = ['Lyon', 'Oslo', '杭州', "L''Aquila"];
const NEW_COLUMNS = [
  ['varchar', "'note ' || id"],
  ['bigint', 'id * 10000000000'],
  ['date', "date '2026-01-01' + id"],
  ['decimal(20, 4)', 'id * 0.0625'],
];

const HOOKS = `on-run-start:
  - create schema if not exists shop
  - create sequence if not exists shop.audit_ids
  - create table if not exists shop.audit (id bigint primary key default nextval('shop.audit_ids'), event varchar not null, n bigint)
  - ${JSON.stringify(LISTING_HOOK)}
on-run-end:
  - insert into shop.audit (event) values ('end')
`;

const PROPERTIES = `sources:
  - name: raw
    tables: [{ name: orders }, { name: customers }, { name: events, identifier: Events }]
models:
  - name: orders_merged
    columns: [{ name: id, data_tests: [unique] }]
snapshots:
  - name: customer_history
    relation: source('raw', 'customers')
    config: { target_schema: history, unique_key: id, strategy: timestamp, updated_at: updated_at }
`;

const incremental = (config: string, cursor: string): string => `{{ config(materialized='incremental', ${config}) }}
select * from {{ ref('stg_orders') }}
{% if is_incremental() %} where ${cursor} > (select max(${cursor}) from {{ this }}) {% endif %}`;

/** It runs after the models with a history, and those that may need another round. If the FIFO $HOLD exists, it writes its process id there, and waits to be killed. */
const LAST_MODEL = `import os, threading

def model(dbt, session):
    dbt.ref("orders_appended")
    dbt.ref("orders_replaced")
    dbt.ref("customer_history")
    dbt.ref("all_payments")
    dbt.ref("last_events")
    hold = os.environ.get("HOLD", "")
    if os.path.exists(hold):
        with open(hold, "w") as fifo:
            fifo.write(str(os.getpid()))
        threading.Event().wait()
    return dbt.ref("orders_merged").aggregate("count(*) as n")
`;

const FILES = {
  'dbt_project.yml': projectFile('shop', HOOKS),
  // PlainDbt has a file of this name.
  'profiles.yml': 'shop: { target: prod, outputs: { prod: { type: duckdb, path: lasting.duckdb } } }',
  ...ASKING_MODELS,
  'models/properties.yml': PROPERTIES,
  'models/stg_orders.sql': "select * from {{ source('raw', 'orders') }}",
  'models/known_customers.sql': `{{ config(materialized='ephemeral') }} select * from {{ source('raw', 'customers') }} where city is not null`,
  'models/orders_appended.sql': incremental("incremental_strategy='append', on_schema_change='append_new_columns'", 'id'),
  'models/orders_merged.sql': incremental(
    `incremental_strategy='merge', unique_key='id', on_schema_change='sync_all_columns',
     post_hook="insert into shop.audit (event, n) select 'merged', count(*) from {{ this }}"`,
    'updated_at',
  ),
  'models/orders_replaced.sql': incremental("incremental_strategy='delete+insert', unique_key='id'", 'updated_at'),
  'models/totals.sql': `{{ config(materialized='table', schema='marts') }}
    select customer, sum(id::hugeint * 1000000000000000000000000000001) as huge, sum(amount) as amount, avg(id) as mean,
      max(status)::${STATUS_TYPE} as status, list(id order by id) as ids, {'first': min(updated_at), 'n': count(*)} as summary
    from {{ ref('orders_merged') }} group by customer`,
  'models/totals_log.sql': `{{ config(materialized='incremental') }}
    select * from {{ ref('totals') }} {% if is_incremental() %} except select * from {{ this }} {% endif %}`,
  'models/by_region.sql': `{{ config(materialized='table') }}
    select region, count(*) as n from {{ ref('known_customers') }} left join {{ ref('regions') }} using (city) group by region`,
  'models/top_spenders.sql': "select * from {{ ref('spenders') }} where amount > 500",
  'models/order_count.py': LAST_MODEL,
  'tests/no_refunds.sql': "select * from {{ ref('orders_merged') }} where amount < 0",
  'tests/no_large_orders.sql': "{{ config(severity='warn') }} select * from {{ ref('orders_merged') }} where amount > 900",
};

/** Its methods return the statements that change the sources. */
export class Shop {
  readonly #random: Random;
  #orders = 0;
  #customers = 0;
  #hours = 0;
  #addedColumns = 0;
  #regions = 'city,region\nLyon,south\nOslo,north\n';
  #areSpendersStored = false;

  constructor(random: Random) {
    this.#random = random;
  }

  get files(): Record<string, string> {
    const spenders = `{{ config(materialized='${this.#areSpendersStored ? 'table' : 'view'}') }}
      select customer, huge, amount, status, ids, city from {{ ref('totals') }} join {{ source('raw', 'customers') }} on id = customer`;
    return { ...FILES, 'seeds/regions.csv': this.#regions, 'models/spenders.sql': spenders };
  }

  create(): string[] {
    return [
      'create schema raw',
      'create table raw.orders (id integer, customer integer, amount decimal(12, 2), status varchar, updated_at timestamp)',
      'create table raw.customers (id integer, city varchar, updated_at timestamp)',
      ...ASKED_SOURCES,
      this.#addCustomers(4),
      this.#addOrders(12),
    ];
  }

  changeRows(): string[] {
    const random = this.#random;
    const statements = [
      this.#addOrders(1 + random.int(4)),
      `update raw.orders set amount = ${this.#amount()}, status = '${this.#pick(STATUSES)}', updated_at = ${this.#now()}
       where id % 7 = ${random.int(7)}`,
    ];
    statements.push(`insert into raw."Events" values (${random.int(3)}, ${this.#amount()}), (${random.int(3)}, ${this.#amount()})`);
    if (random.int(3) === 0) statements.push(newAskedTable(random, this.#hours));
    if (random.int(2) === 0) statements.push(`delete from raw.orders where id = ${1 + random.int(this.#orders)}`);
    if (random.int(3) === 0) statements.push(this.#addCustomers(1));
    if (random.int(3) > 0)
      statements.push(`update raw.customers set city = ${this.#city()}, updated_at = ${this.#now()} where id % 3 = ${random.int(3)}`);
    if (random.int(4) === 0) this.#regions = `city,region\nLyon,south\n杭州,east ${this.#hours}\n`;
    return statements;
  }

  addColumn(): string[] {
    const [type, value] = this.#pick(NEW_COLUMNS);
    const column = `extra_${++this.#addedColumns}`;
    return [
      `alter table raw.orders add column ${column} ${type}`,
      `update raw.orders set ${column} = ${value}, updated_at = ${this.#now()} where id % 2 = 0`,
    ];
  }

  /** A refund fails a test. */
  addRefund(): string[] {
    return [this.#addOrders(1), `update raw.orders set amount = -1 where id = ${this.#orders}`];
  }

  removeRefunds(): string[] {
    return ['delete from raw.orders where amount < 0'];
  }

  /** Turns a view into a table, or back. */
  switchMaterialization(): void {
    this.#areSpendersStored = !this.#areSpendersStored;
  }

  #addOrders(count: number): string {
    const row = () =>
      `(${++this.#orders}, ${1 + this.#random.int(this.#customers)}, ${this.#amount()}, '${this.#pick(STATUSES)}', ${this.#now()})`;
    return `insert into raw.orders (id, customer, amount, status, updated_at) values ${Array.from({ length: count }, row)}`;
  }

  #addCustomers(count: number): string {
    const row = () => `(${++this.#customers}, ${this.#city()}, ${this.#now()})`;
    return `insert into raw.customers values ${Array.from({ length: count }, row)}`;
  }

  #amount(): string {
    return this.#random.int(10) === 0 ? 'null' : (this.#random.int(100_000) / 100).toFixed(2);
  }

  #city(): string {
    return this.#random.int(6) === 0 ? 'null' : `'${this.#pick(CITIES)}'`;
  }

  #now(): string {
    return `timestamp '${new Date(Date.UTC(2026, 0, 1, ++this.#hours)).toISOString().slice(0, 19)}'`;
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random.int(values.length)]!;
  }
}
