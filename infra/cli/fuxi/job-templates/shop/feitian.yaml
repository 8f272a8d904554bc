name: shop
jobs: [job.yaml]
