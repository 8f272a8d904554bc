import fc from 'fast-check';
import { expect, test } from 'vitest';
import { workflowOf } from '../../../../../infra/temporal/find-runs.ts';
import { withTypedLiterals } from '../../../../../services/fuxi/core/columns/value-types.ts';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { describeValues, valueText } from '../../../../../services/fuxi/core/document/for-each.ts';
import type { Job } from '../../../../../services/fuxi/core/document/job.ts';
import { fillCommand } from '../../../../../services/fuxi/core/document/placeholders.ts';
import { batchOf } from '../../../../../services/fuxi/core/document/row-changes.ts';
import { definitionOf } from '../../../../../services/fuxi/core/reuse/task-definition.ts';
import { payloadConverter } from '../../../../../workflows/payload-converter.ts';
import { documentOf, instanceValuesOf, numberText, yamlJob } from '../../../../helpers/number-literals.ts';

const payloadOf = (json: string) => ({ metadata: { encoding: Buffer.from('json/plain') }, data: Buffer.from(json) });
const sentAgain = (value: unknown): unknown => payloadConverter.fromPayload(payloadConverter.toPayload(value));
const jobOf = async (text: string): Promise<Job> => (parseJob(await documentOf(text)) as { job: Job }).job;

test('a command gets numbers as they were written, from files and from the payloads of other clients', () =>
  fc.assert(
    fc.asyncProperty(numberText, numberText, fc.string({ unit: fc.constantFrom(...'"\\1.0 ,é') }), async (a, b, text) => {
      const nested = `{"text":${JSON.stringify(text)},"list":[${b},null,[${a}]]}`;
      const forEach = `{"a":[${a}],"nested":[${nested}],"filled":["{p}"]}`;
      const task = `{"run":{"command":["echo"]},"resources":{"cpu":1.0},"forEach":${forEach}}`;
      const json = `{"name":"sweep","parameters":{"p":${b}},"tasks":{"fit":${task}}}`;
      const documents = [
        await documentOf(json),
        await documentOf(`// A comment.\n${json}`),
        await documentOf(yamlJob(forEach, `parameters: { p: ${b} }`)),
        await documentOf(yamlJob(JSON.stringify(forEach), `parameters: { p: '${b}' }`)),
        workflowOf({ input: { payloads: [payloadOf(json)] } }).args[0],
        payloadConverter.fromPayload<{ job: unknown }>(payloadOf(`{"job":${json}}`)).job,
        payloadConverter.fromPayload<{ jobs: [{ document: unknown }] }>(payloadOf(`{"jobs":[{"document":${json}}]}`)).jobs[0].document,
      ];
      for (const document of documents) {
        expect(sentAgain(document)).toEqual(document);
        expect(fillCommand(['--a={a}', '{nested}', '{filled}'], instanceValuesOf(document)[0]!)).toEqual([`--a=${a}`, nested, b]);
      }
    }),
    { numRuns: 25 },
  ));

test("YAML's other numbers keep their text, except inside JSON", async () => {
  const written = ['007', '0x1F', '0o17', '+1', '.50', '-1.', '01.e3'];
  const values = instanceValuesOf(await documentOf(yamlJob(`[${written}, &all [${written}], *all]`)));
  const json = '[7,31,15,1,0.50,-1.0,1.0e3]';
  expect(values.map(({ item }) => valueText(item!))).toEqual([...written, json, json]);
  expect(instanceValuesOf(await documentOf(yamlJob('[1.0]'))).map(describeValues)).toEqual(['item=1.0']);
});

test.each(['[1.0, .inf]', '[1.0, 1e999]', '1.0', '{ a: 1.0 }', `'[1.0'`, `'[1.0.0]'`])('forEach: %s is refused', async (forEach) => {
  expect(parseJob(await documentOf(yamlJob(forEach)))).toMatchObject({ problems: [{ path: expect.stringContaining('fit.forEach') }] });
});

test('other documents and payloads stay as they are', async () => {
  expect(await documentOf(yamlJob('[1, 0.5]'))).toMatchObject({ tasks: { fit: { forEach: [1, 0.5] } } });
  const others = [{ parameters: { max_connections: 10 } }, { tasks: { fit: { forEach: [2 ** 60] } } }, undefined, null];
  for (const value of [...others, await jobOf(yamlJob('[1.0]'))]) expect(sentAgain(value)).toEqual(value);
});

test('1 and 1.0 differ for skipping, but append the same batch', async () => {
  const appending = (value: string, parameter: string): Promise<Job> =>
    jobOf(`name: sweep\ndate: 2026-01-31\nparameters: { p: ${parameter} }
tasks: { fit: { run: { sql: select $item }, forEach: [${value}], output: { table: scores, append: true } } }`);
  const [before, after] = [await appending('1', '"3.10"'), await appending('1.0', '3.10')];
  expect(definitionOf(after.tasks.fit!, false)).not.toEqual(definitionOf(before.tasks.fit!, false));
  for (const job of [before, after]) expect(batchOf(job, 'fit')).toBe('2026-01-31 sweep p="3.10"');
});

test("a command gets the numbers of a task's row with their types", () => {
  const types = { a: 'DOUBLE', b: 'DECIMAL(3,2)', c: 'INTEGER', d: 'STRUCT(x DOUBLE[])', e: 'MAP(VARCHAR, FLOAT)', f: 'DOUBLE' };
  const values = withTypedLiterals({ a: 1, b: 3.1, c: 1, d: { x: [2, null] }, e: { k: 3 }, f: 1e21 }, types);
  expect(Object.values(values).map(valueText)).toEqual(['1.0', '3.10', '1', '{"x":[2.0,null]}', '{"k":3.0}', '1e+21']);
});
