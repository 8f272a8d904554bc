# yaml-language-server: $schema=job.schema.json
name: embeddings
project: .
tasks:
  chunks:
    description: One row for each paragraph of each document
    run: { python: embed.py#chunks }
    input: { files: /documents/*.md }
    batches: 100
    cache: true
    checks: { unique: [id], rowsMin: 1 }
    output: { table: chunks }
  vectors:
    description: Each paragraph with its embedding
    run: { python: embed.py#Embed }
    input: chunks
    batches: 64
    cache: { by: [id] }
    resources: { memoryMiB: 1024 }
    output: { table: vectors }
