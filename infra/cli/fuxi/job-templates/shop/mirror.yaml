# yaml-language-server: $schema=job.schema.json
# A job of its own, so that a broken model doesn't stop the copies.
name: mirror
schedule: { cron: 0 0 * * * }
tasks:
  copy:
    input: { connection: shop, tables: "public.*", except: [customers.email] }
    output: { schema: shop }
    checks: { sql: "from shop.orders where quantity < 1" }
