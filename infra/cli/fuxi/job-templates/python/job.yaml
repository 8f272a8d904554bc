# yaml-language-server: $schema=job.schema.json
name: "my-job"
tasks:
  orders:
    run: { python: shop.py#orders }
  totals:
    run:
      sql: select city, sum(amount) as total from orders group by city order by city
    checks: { unique: [city], rowsMin: 1 }
  shares:
    run: { python: shop.py#shares }
    input: totals
    output: { path: /out/my-job, format: csv }
