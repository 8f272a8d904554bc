# yaml-language-server: $schema=job.schema.json
name: search
project: .
parameters: { question: How do I get my money back? }
tasks:
  question:
    run: { python: embed.py#question }
    resources: { memoryMiB: 1024 }
  answers:
    run:
      sql: |
        select document, vectors.text, list_cosine_similarity(vectors.vector, question.vector) as score
        from vectors, question order by score desc limit 3
    output: { table: answers }
