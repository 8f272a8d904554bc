import { assert, expect, test } from 'vitest';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { mergedOutputs, rereadExports } from '../../../../services/repair/core/job-outputs.ts';

function parse(task: object) {
  const document = { name: 'a', date: '2026-03-01', tasks: { t: { run: { sql: 'from input' }, ...task } } };
  const parsed = parseJob(document);
  assert(parsed.ok, JSON.stringify(parsed));
  return { document, job: parsed.job };
}

test.each([
  [{ input: '/in/{date}.csv' }, 1],
  [{ input: '/in/{date}.csv', output: { connection: 'shop', table: 't', key: ['id'] } }, 1],
  [{ input: '/in/{date}.csv', output: { connection: 'shop', table: 't' } }, 0],
  [{ input: '/in.csv', run: { python: 'f.py#f' } }, 1],
  [{ input: { connection: 'shop', table: 't' } }, 0],
  [{ input: { connection: 'shop', table: 't', since: 'at' }, run: { sql: "select *, '{date}' as day from input" } }, 0],
])('the order of dates matters only for merges that may depend on them: %j', (task, count) => {
  const { document, job } = parse({ output: { table: 't', key: ['id'] }, ...task });
  expect(mergedOutputs(document, job)).toHaveLength(count);
});

test.each([
  [{ table: 'totals' }, 1],
  [{ query: 'select n + 1 from "Totals"' }, 1],
  [{ table: 'old_totals' }, 0],
  [{ connection: 'other', table: 'totals' }, 0],
])('an export may be the input of its job: %j', (input, count) => {
  const { job } = parse({ input: { connection: 'shop', ...input }, output: { connection: 'shop', table: 'public.totals' } });
  expect(rereadExports(job)).toHaveLength(count);
});
