import { createRequire } from 'node:module';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import type { BatchResult } from '../../../../services/fuxi/batch-contract.ts';
import { attemptPath } from '../../../../services/fuxi/contract.ts';
import { awaitLateEmits } from '../../../../services/fuxi/runner/module/await-late-emits.ts';
import { emitTo } from '../../../../services/fuxi/runner/module/emit.ts';
import { callModule } from '../../../../services/fuxi/runner/module/module-work.ts';
import { NoOutput } from '../../../../services/fuxi/runner/output/output-none.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
afterAll(() => node?.stop());

/** Runs a module in one container. @param top its code before the program */
async function run(body: string, top = '', instances = [0]): Promise<BatchResult> {
  const path = `/${newId('module')}/rows.mjs`;
  await node.pangu.writeFile(path, `${top}\nexport const rows = { async run(emit, context) { ${body} } };`, { parents: true });
  const job = await node.job();
  const output = { kind: 'files', directory: await job.directory('t') } as const;
  return job.run({ task: 't', program: { module: `pangu://test${path}#rows` }, output, instances });
}

const REQUIRE = `import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);`;
const DUCKDB = JSON.stringify(createRequire(import.meta.url).resolve('@duckdb/node-api'));

test.each([
  ['a timer', `['a'].forEach(async (row) => { await new Promise((done) => setTimeout(done, 300)); emit(row); });`],
  [
    'a stream',
    `require('fs').createReadStream(process.execPath, { end: 1e6 }).pipe(require('zlib').createGzip()).resume().on('end', () => emit('a'));`,
  ],
  [
    'a process, which catches errors',
    `require('child_process').exec('sleep 0.3', () => { try { emit.range(Buffer.from('a'), 0, 1); } catch {} });`,
  ],
  [
    'a native addon',
    `const db = await (await require(${DUCKDB}).DuckDBInstance.create()).connect(); db.run('select sum(hash(range)) from range(5000000)').then(() => emit('a'));`,
  ],
])('an attempt fails if %s emits after the module has returned', async (_what, body) => {
  expect(failureOf(await run(body, REQUIRE))).toMatchObject({
    code: 'ProgramFailed',
    message: expect.stringMatching(/^emit was called after the module had returned; await .* \(rows\.mjs:2\)$/),
  });
});

test('the same holds for a plain module that waits only for promises', async () => {
  const body = `['a'].forEach(async (row) => { for (let i = 0; i < 100; i++) await null; emit(row); });`;
  expect(failureOf(await run(body)).message).toMatch(/^emit was called after/);
});

test('a record stays the same for work that goes on after map has returned', async () => {
  const program = `const work = [];
    export const rows = { map(record, emit) { work.push(Promise.resolve().then(() => emit(String(record)))); }, finish: () => Promise.all(work) };`;
  await Promise.all([node.pangu.writeFile('/later.mjs', program), node.pangu.writeFile('/later.txt', 'a\nb\nc\n')]);
  const job = await node.job();
  const splits = await job.splits({ files: ['pangu://test/later.txt'], instances: [[[0, 0, 6]]] });
  const output = { kind: 'files', directory: await job.directory('t') } as const;
  const input = { kind: 'files', splits, format: { kind: 'lines' } } as const;
  okay(await job.run({ task: 't', program: { module: 'pangu://test/later.mjs#rows' }, input, output }));
  expect(String(await node.pangu.readFile(attemptPath(output.directory, 0, 1)))).toBe('a\nb\nc\n');
});

test('the emit of an earlier instance fails the job, and does not write to the present output', async () => {
  const { results } = await run(`for (const flush of queue.splice(0)) flush(); queue.push(() => emit('a'));`, 'const queue = [];', [0, 1]);
  expect(results).toMatchObject([
    { ok: true },
    { ok: false, code: 'InvalidJob', message: expect.stringMatching(/^an earlier instance has lost records: emit was called after/) },
  ]);
});

test.each([
  [
    'a server and a timer that cannot emit',
    `emit('a');`,
    `${REQUIRE} require('net').createServer().listen(0, '127.0.0.1'); setInterval(() => {}, 10);`,
  ],
  [
    'its emit, but no work',
    `this.emit = emit; await require('fs/promises').stat('.'); require('zlib').gzipSync(require('crypto').randomBytes(9)); emit('a'.repeat(2 ** 21)); await context.drain();`,
    REQUIRE,
  ],
  ['a timer that could emit, but does not', `setTimeout(() => context.instance < 0 && emit('b'), 200); emit('a');`, ''],
])('a module succeeds if it keeps %s', async (_what, body, top) => {
  expect(okay(await run(body, top, [0, 1]))).toMatchObject([{ recordsOut: 1 }, { recordsOut: 1 }]);
});

test.each([
  ['Promise.resolve(1)', 'the value is a promise'],
  ['{ a: 1 }', 'use JSON.stringify(value)'],
])('the value %s is refused', async (value, message) => {
  expect(failureOf(await run(`emit('a', ${value});`)).message).toContain(message);
});

test('an attempt fails if work that can emit does not end', async () => {
  const emit = emitTo(new NoOutput());
  const timer = callModule(() => setInterval(() => emit('a'), 3_600_000));
  await expect(awaitLateEmits(50)).rejects.toThrow('still has work that can call emit (Timeout)');
  clearInterval(timer);
});

test('a timeout that could emit is awaited, also beyond the time limit', async () => {
  let emit: unknown = emitTo(new NoOutput());
  callModule(() => setTimeout(() => (emit = undefined), 500));
  await awaitLateEmits(100);
  expect(emit).toBeUndefined();
});
