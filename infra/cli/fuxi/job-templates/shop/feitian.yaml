name: shop
jobs: [mirror.yaml, job.yaml]
