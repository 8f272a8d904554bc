import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { jobJsonSchema } from '../../infra/cli/fuxi/job-schema.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';

const schema = jobJsonSchema() as z.core.JSONSchema.JSONSchema;
const problemsOf = (document: unknown) => z.fromJSONSchema(schema).safeParse(document).error?.issues ?? [];
const withTask = (task: object, more = {}) => ({ name: 'x', tasks: { t: { run: { sql: 'from input' }, ...task } }, ...more });

test.each(['job-document.md', 'functions.md', 'libraries.md', 'secrets.md'])('editors and jobs accept the documents of %s', (page) => {
  const text = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
  const documents = [...text.matchAll(/(?:^```yaml|<<'END')\n((?:name|tasks):.*?)^(?:```|END)/gms)].map(([, yaml]) => ({
    name: 'x',
    ...parse(yaml!),
  }));
  expect(documents).not.toEqual([]);
  for (const document of documents) {
    expect(problemsOf(document)).toEqual([]);
    expect(parseJob(document)).toMatchObject({ ok: true });
  }
});

test('only the options of `run` are those of sorting', () => {
  const [table, sort] = [{ delimiter: ';' }, { unique: true }];
  const pipes = [{ source: { filePattern: '/a', table }, destination: { accessPoint: 't:input' } }];
  expect(problemsOf(withTask({ input: { path: '/a', options: table } }, { pipes }))).toEqual([]);
  expect(problemsOf(withTask({ run: { operator: 'sort', options: sort } }))).toEqual([]);
  expect(problemsOf(withTask({ input: { path: '/a', options: sort } }))).not.toEqual([]);
  expect(problemsOf(withTask({ run: { operator: 'sort', options: table } }))).not.toEqual([]);
});

test('`after` may have placeholders', () => {
  expect(problemsOf(withTask({}, { after: { jobs: ['stock@{date-1d}'] } }))).toEqual([]);
});

test('fields have their descriptions, and the defaults that a job gets', () => {
  const parsed = parseJob(withTask({}));
  const { resources, backup } = parsed.ok ? parsed.job.tasks.t! : expect.unreachable();
  expect(schema.properties!.tasks).toMatchObject({
    additionalProperties: {
      properties: {
        atOnce: { description: 'The most instances that run at once.' },
        output: {
          anyOf: [{}, { properties: { path: { description: expect.stringMatching(/^A directory in Pangu/) } } }, { type: 'array' }],
        },
        resources: { properties: { memoryMiB: { default: resources.memoryMiB } } },
        backup: { properties: { enabled: { default: backup.enabled } } },
      },
    },
  });
});
