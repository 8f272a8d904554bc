# yaml-language-server: $schema=job.schema.json
name: shop
schedule: { cron: 0 0 * * * }
after: { jobs: [mirror] }
models: models/
tasks:
  sales:
    description: One row for each order, with its city and its amount
    checks: { unique: [id], notNull: [city, amount] }
  revenue:
    description: The sum of the sales in each city
    checks: { unique: [city] }
    output: { connection: shop, table: reports.revenue }
  price_history:
    description: The price of each product on each day
    output: { partition: { day: "{date}" } }
