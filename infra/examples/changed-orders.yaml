name: orders
tasks:
  orders:
    input: { connection: shop, table: orders, since: updated_at }
    run: { sql: "select id, city, amount, updated_at from input" }
    checks: { notNull: [city], sql: from orders where amount < 0 }
    output: { table: orders, key: [id] }
