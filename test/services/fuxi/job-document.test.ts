import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { expect, expectTypeOf, test } from 'vitest';
import { parse } from 'yaml';
import type { z } from 'zod';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import type { jobSchema } from '../../../services/fuxi/core/document/document-schema.ts';
import type { sortOptionsSchema } from '../../../services/fuxi/core/document/sort-options.ts';
import type { JobDocument, JobTask, SortOptions } from '../../../services/fuxi/job-document.d.ts';

const { exports } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'));
const path = new URL(`../../../${exports['./sdk'].default}`, import.meta.url);
const { job } = createRequire(import.meta.url)(path.pathname) as typeof import('../../../services/fuxi/sdk.d.ts');

/** The path of every field. Assignability alone does not notice an optional field that one side lacks. `options` depends on the operator, and `forEach` and `vars` take any JSON. */
type Fields<T> = T extends readonly (infer Item)[]
  ? Fields<Item>
  : T extends string | number | boolean | null | undefined
    ? never
    : string extends keyof T
      ? Fields<T[keyof T]>
      : { [Key in keyof T & string]: Key | (Key extends 'options' | 'forEach' | 'vars' ? never : `${Key}.${Fields<T[Key]>}`) }[keyof T &
          string];

test('the type of job documents in feitian/sdk has the fields of the schema', () => {
  expectTypeOf<JobDocument>().toExtend<z.input<typeof jobSchema>>();
  expectTypeOf<z.input<typeof jobSchema>>().toExtend<JobDocument<Partial<JobTask>>>();
  expectTypeOf<JobDocument['tasks'][string]>().toExtend<{ run: object }>();
  expectTypeOf<Fields<JobDocument>>().toEqualTypeOf<Fields<z.input<typeof jobSchema>>>();
  expectTypeOf<Fields<SortOptions>>().toEqualTypeOf<Fields<z.input<typeof sortOptionsSchema>>>();
  expectTypeOf<'pipes.source.table.decimal' | 'tasks.retry.maxAttempts'>().toExtend<Fields<JobDocument>>();
});

test('feitian/sdk makes job documents, and loads nothing', () => {
  expect(readFileSync(path, 'utf8')).not.toMatch(/require\(|import /);
  const document = job('count', { priority: 7 })
    .task('map', { run: { command: ['tr', '-s', ' ', '\n'] } })
    .task('reduce', { run: { command: ['uniq', '-c'] }, instances: 2 })
    .task('last', { run: { command: ['cat'] } })
    .pipe('pangu://local/books/**', 'map', { format: { fixedBytes: 8 } })
    .pipe('pangu://local/stopwords', 'map:stopwords')
    .pipe('map', 'reduce')
    .pipe('reduce', 'last', { shuffle: 'range' })
    .pipe('last', 'pangu://local/out', { overwrite: true, partitions: 4 });
  // @ts-expect-error a pipe names tasks that are there
  void (() => document.pipe('map', 'sum'));
  const sent = JSON.parse(JSON.stringify(document));
  expect(sent).toEqual({
    name: 'count',
    priority: 7,
    tasks: {
      map: { run: { command: ['tr', '-s', ' ', '\n'] } },
      reduce: { run: { command: ['uniq', '-c'] }, instances: 2 },
      last: { run: { command: ['cat'] } },
    },
    pipes: [
      { source: { filePattern: 'pangu://local/books/**', format: { fixedBytes: 8 } }, destination: { accessPoint: 'map:input' } },
      { source: { filePattern: 'pangu://local/stopwords' }, destination: { accessPoint: 'map:stopwords' } },
      { source: { accessPoint: 'map:output' }, destination: { accessPoint: 'reduce:input' }, shuffle: 'hash' },
      { source: { accessPoint: 'reduce:output' }, destination: { accessPoint: 'last:input' }, shuffle: 'range' },
      { source: { accessPoint: 'last:output' }, destination: { filePattern: 'pangu://local/out', overwrite: true, partitions: 4 } },
    ],
  });
  expect(parseJob(sent).ok).toBe(true);
});

test('job() passes every option on, so the schema refuses one that does not belong there', () => {
  const table = { delimiter: ';', decimal: ',' } as const;
  const when = { schedule: { cron: '15 2 * * *' }, timezone: 'Europe/Berlin', parameters: { region: 'north' }, due: '06:00' };
  const document = job('sales', when)
    .task('total', { run: { sql: 'from input' } })
    .pipe('oss://sales/{date}/*.csv', 'total', { format: 'csv', table, splitBytes: 100 })
    .pipe('total', 'oss://reports/{date}', { format: 'parquet', overwrite: true });
  expect(document).toMatchObject({
    ...when,
    pipes: [{ source: { format: 'csv', table, splitBytes: 100 } }, { destination: { format: 'parquet', overwrite: true } }],
  });
  expect(parseJob(JSON.parse(JSON.stringify(document))).ok).toBe(true);

  // @ts-expect-error a source is not overwritten
  document.pipe('pangu://local/names', 'total:names', { overwrite: true });
  expect(JSON.stringify(parseJob(JSON.parse(JSON.stringify(document))))).toMatch(/"ok":false.*overwrite/);
});

test('job() makes the short form of the manual', () => {
  const document = job('sales', { timezone: 'Europe/Berlin' })
    .task('orders', { run: { python: 'shop.py#orders' }, secrets: ['SHOP_TOKEN'], env: { REGION: 'eu' }, retry: { delay: '1m' } })
    .task('totals', {
      run: { sql: "select city, sum(amount) as total from orders join '/customers.csv' using (customer) group by city" },
      checks: { unique: ['city'], rowsMin: 1 },
      output: { table: 'totals', partition: { day: '{date-1d}' } },
    })
    .task('train', {
      run: { python: 'model.py#fit' },
      input: 'totals',
      forEach: { rate: [0.1, 1, 10] },
      output: { path: '/scores/{date}', format: 'csv' },
    });
  const [, yaml] = readFileSync(new URL('../../../docs/job-document.md', import.meta.url), 'utf8').split(/^```(?:yaml)?$/m);
  expect(JSON.parse(JSON.stringify(document))).toEqual({ ...parse(yaml!), pipes: [] });
});
