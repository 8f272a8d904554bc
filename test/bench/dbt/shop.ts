/** A shop's dbt project, and the statements that fill and change its sources. They give the same rows in DuckDB and in a cluster. */

const ORDERS_PER_CUSTOMER = 10;
const PRODUCTS = 2_000;

/** A repeatable random integer below `limit` for each `i`. */
const random = (salt: string, limit: number, i = 'i'): string => `(hash(${i} || '${salt}') % ${limit})::bigint`;

const oneOf = (salt: string, values: readonly string[]): string => `[${values.join(', ')}][1 + ${random(salt, values.length)}]`;

const nightOf = (night: number): string => `(timestamp '2026-01-01' + to_days(${night}))`;

/** A few customers and products have most of the orders. Some orders have no customer, an unknown product, or a price that is no number. */
const ordersQuery = (from: number, to: number, customers: number, at: string): string => `
  select i as id,
    case when i % 97 > 0 then ${random('a', customers)} * ${random('b', customers)} // ${customers} end as customer_id,
    ${random('c', PRODUCTS + 50)} * ${random('d', PRODUCTS + 50)} // ${PRODUCTS} as product_id,
    ${oneOf('status', ["'shipped'", "'Shipped'", "'SHIPPED '", "'placed'", "' placed'", "'returned'", "'cancelled'", 'null'])} as status,
    1 + ${random('quantity', 5)} as quantity,
    case when i % 211 = 0 then 'n/a' else (1 + ${random('price', 300)}) || ${oneOf('cents', ["'.99'", "',50'", "''", "'.00 EUR'"])} end as price,
    case when i % 7 = 0 then 'Bitte klingeln, "Hof ' || md5(i::varchar)[:12] || '"' end as note,
    ${at} as ordered_at, ${at} as updated_at
  from range(${from}, ${to}) t(i)`;

/** Every fiftieth order was paid twice, and every eleventh not at all. */
const paymentsQuery = (from: number, to: number): string => `
  select md5(i || '-' || attempt) as id, i as order_id,
    ${oneOf('method', ["'card'", "'Card'", "'paypal'", "'支付宝'", "'gift_card'"])} as method, 100 + ${random('paid', 90_000)} as cents
  from range(${from}, ${to}) t(i), range(2) a(attempt) where i % 11 > 0 and (attempt = 0 or i % 50 = 0)`;

export function firstLoad(raw: string, orders: number): string[] {
  const customers = orders / ORDERS_PER_CUSTOMER;
  const orderedAt = `${nightOf(-730)} + to_seconds(i * ${730 * 86_400}::bigint // ${orders})`;
  return [
    `create schema ${raw}`,
    `create table ${raw}.orders as ${ordersQuery(0, orders, customers, orderedAt)}`,
    `create table ${raw}.payments as ${paymentsQuery(0, orders)}`,
    `create table ${raw}.customers as
      select i as id, ${oneOf('name', ["'Zoë'", "'li wei '", "'O''Brien'", "'JOSÉ'", "'王芳'"])} || ' ' || i as name,
        case when i % 13 > 0 then ' User' || i || '@Example.com' else '' end as email,
        ${oneOf('city', ["'Köln'", "'köln '", "'Paris, 5e'", "'北京'", "'Lyon'", "''", 'null'])} as city, ${nightOf(0)} as updated_at
      from range(${customers}) t(i)`,
    `create table ${raw}.products as
      select i as id, 'Product ' || i as name, ${oneOf('category', ["'Books'", "'books'", "'Toys'", "'Garden'", 'null'])} as category
      from range(${PRODUCTS}) t(i)`,
  ];
}

/** Adds 1 % of new orders, returns 0.5 % of all orders, and moves 1 % of the customers. @param night from 1 */
export function nightlyChanges(raw: string, orders: number, night: number): string[] {
  const added = orders / 100;
  const from = orders + (night - 1) * added;
  const at = nightOf(night);
  return [
    `update ${raw}.orders set status = 'Returned', updated_at = ${at} where ${random(`night ${night}`, 200, 'id')} = 0`,
    `update ${raw}.customers set city = 'Town ${night}', updated_at = ${at} where ${random(`night ${night}`, 100, 'id')} = 0`,
    `insert into ${raw}.orders ${ordersQuery(from, from + added, orders / ORDERS_PER_CUSTOMER, at)}`,
    `insert into ${raw}.payments ${paymentsQuery(from, from + added)}`,
  ];
}

const MODELS = {
  stg_orders: `
    select id as order_id, customer_id, product_id, coalesce(lower(trim(status)), 'unknown') as status, quantity,
      try_cast(replace(replace(price, ' EUR', ''), ',', '.') as decimal(9, 2)) as price, note, ordered_at, updated_at
    from {{ source('raw', 'orders') }}`,
  stg_customers: `
    select id as customer_id, trim(name) as name, nullif(lower(trim(email)), '') as email, nullif(lower(trim(city)), '') as city, updated_at
    from {{ source('raw', 'customers') }}`,
  stg_payments: `
    select id as payment_id, order_id, lower(method) as method, (cents * 0.01)::decimal(9, 2) as amount
    from {{ source('raw', 'payments') }}`,
  products: `
    {{ config(materialized='table') }}
    select id as product_id, name, coalesce(lower(category), 'other') as category from {{ source('raw', 'products') }}`,
  orders: `
    {{ config(materialized='incremental', unique_key='order_id') }}
    with paid as (select order_id, sum(amount) as paid, count(*) as payments from {{ ref('stg_payments') }} group by all)
    select o.*, o.quantity * o.price as amount, coalesce(paid, 0) as paid, coalesce(payments, 0) as payments
    from {{ ref('stg_orders') }} o left join paid using (order_id)
    {% if is_incremental() %} where o.updated_at > (select max(updated_at) from {{ this }}) {% endif %}`,
  customers: `
    {{ config(materialized='table') }}
    select c.customer_id, c.name, c.email, c.city, count(order_id) as orders, min(ordered_at) as first_order_at,
      max(ordered_at) as last_order_at, sum(amount) filter (where status not in ('returned', 'cancelled')) as lifetime_value
    from {{ ref('stg_customers') }} c left join {{ ref('orders') }} using (customer_id) group by all`,
  daily_sales: `
    {{ config(materialized='table') }}
    select ordered_at::date as day, category, count(*) as orders, count(distinct customer_id) as customers, sum(amount) as amount
    from {{ ref('orders') }} left join {{ ref('products') }} using (product_id) group by all`,
  monthly_cities: `
    {{ config(materialized='table') }}
    select date_trunc('month', ordered_at) as month, city, sum(amount) as total, count(*) filter (where status = 'returned') as returns,
      rank() over (partition by month order by total desc) as rank
    from {{ ref('orders') }} join {{ ref('customers') }} using (customer_id) group by month, city`,
};

const key = (name: string) => ({ name, data_tests: ['unique', 'not_null'] });
const STATUSES = ['placed', 'shipped', 'returned', 'cancelled', 'unknown'];

const TESTS = {
  stg_orders: [key('order_id'), { name: 'status', data_tests: [{ accepted_values: { arguments: { values: STATUSES } } }] }],
  stg_customers: [key('customer_id')],
  stg_payments: [key('payment_id')],
  products: [key('product_id')],
  orders: [
    key('order_id'),
    { name: 'customer_id', data_tests: [{ relationships: { arguments: { to: "ref('stg_customers')", field: 'customer_id' } } }] },
  ],
  customers: [key('customer_id')],
  daily_sales: [{ name: 'day', data_tests: ['not_null'] }],
};

export const shopFiles = (raw: string): Record<string, string | object> => ({
  'dbt_project.yml': { name: 'shop', profile: 'shop' },
  'models/schema.yml': {
    sources: [{ name: 'raw', schema: raw, tables: ['orders', 'payments', 'customers', 'products'].map((name) => ({ name })) }],
    models: Object.entries(TESTS).map(([name, columns]) => ({ name, columns })),
  },
  'snapshots/customer_history.yml': {
    snapshots: [
      {
        name: 'customer_history',
        relation: "ref('stg_customers')",
        config: { unique_key: 'customer_id', strategy: 'timestamp', updated_at: 'updated_at' },
      },
    ],
  },
  ...Object.fromEntries(Object.entries(MODELS).map(([name, query]) => [`models/${name}.sql`, query])),
});
