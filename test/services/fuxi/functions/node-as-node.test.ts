import { once } from 'node:events';
import { mkdtemp, readFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TableTasks, type TaskSpec } from './table-tasks.ts';

/** Sends each message back a moment later. */
const echo = createServer((socket) => socket.on('error', () => {}).on('data', (bytes) => setTimeout(() => socket.write(bytes), 100)));
let tasks: TableTasks;
beforeAll(async () => {
  await once(echo.listen(0, '127.0.0.1'), 'listening');
  tasks = await TableTasks.start();
});
afterAll(async () => {
  await tasks.stop();
  echo.close();
});

const javascript = (source: string, batchRows?: number): Pick<TaskSpec, 'program' | 'files'> => ({
  program: { function: 'model.mjs#fit', language: 'typescript', batchRows },
  files: {
    'model.mjs': `import fs from 'node:fs'; import net from 'node:net'; import { setTimeout as sleep } from 'node:timers/promises';
      let socket;
      const ask = () => new Promise((done) => (socket ??= net.connect(${(echo.address() as AddressInfo).port}, '127.0.0.1')).once('data', done).write('?'));
      ${source}`,
  },
});

describe('a function that returns while its work is pending', () => {
  test.each([
    ['adds rows', 'const rows = []; [1].forEach(async (n) => rows.push({ n: await sleep(100, n) })); return rows;'],
    ['fills in rows', 'const rows = [{ n: 0 }]; rows.forEach(async (row) => { row.n = await sleep(100, 1); }); return [...rows];'],
    ['has a callback', "const row = { all: [] }; fs.readFile('model.mjs', () => setTimeout(() => row.all.push(1), 50)); return row;"],
    ['uses its pool', 'await ask(); await sleep(1100); const rows = []; ask().then(() => rows.push({ n: 1 })); return rows;'],
    ['has yielded', 'return (function* () { const rows = []; sleep(100).then(() => rows.push({ n: 1 })); yield rows; })();'],
  ])('fails if it %s', async (_, body) => {
    const { message } = await tasks.failure(javascript(`export async function fit() { ${body} }`));
    expect(message).toMatch(/^the function returned while its own work was pending/);
  });

  test.each([
    ['a socket', 'await ask(); return rows;'],
    ['a socket and its rows', 'await ask(); return (globalThis.kept = rows);'],
    ['an interval and its rows', 'setInterval(() => rows, 50); return rows;'],
    ['an unreferenced timer', 'setTimeout(() => rows.pop(), 600_000).unref(); return rows;'],
    ['the timeout of a race', 'await Promise.race([sleep(1), sleep(50_000)]); return rows;'],
  ])('succeeds soon if it only keeps %s', async (_, body) => {
    const input = await tasks.userFiles('csv', 'n\n1\n2\n3\n');
    const { results } = await tasks.run({ ...javascript(`export async function fit(rows) { ${body} }`, 1), input });
    expect(results[0]!.recordsOut).toBe(3);
    // An interval is awaited for 5 s, in the first call only.
    expect(results[0]!.ms).toBeLessThan(body.includes('setInterval') ? 14_000 : 9_000);
  });
});

test('the attempt warns of a promise that settles after the function has returned a sum', async () => {
  const source = 'export function fit() { let n = 0; sleep(100).then(() => n++); return [{ n }]; }';
  expect((await tasks.run(javascript(source))).results[0]!.report?.warnings).toEqual([expect.stringContaining('if rows are missing')]);
});

test('nothing warns of the promises with which the loader fills its cache', async () => {
  const files = { 'package.json': '{ "type": "commonjs" }', 'f.ts': `export const fit = () => [{ n: ${Date.now()} }];` };
  const { logs, results } = await tasks.run({ program: { function: 'f.ts#fit', language: 'typescript' }, files });
  expect([logs[0], results[0]!.report?.warnings]).toEqual(['', undefined]);
});

describe('the process of a function', () => {
  test.each([
    ['a stream', "(globalThis.file ??= fs.createWriteStream(OUT, { flags: 'a' })).write(String(n));"],
    ['a listener of exit', "process.on('exit', () => fs.appendFileSync(OUT, String(n)));"],
    ['a listener of beforeExit', "process.once('beforeExit', () => ask().then(() => fs.appendFileSync(OUT, String(n))));"],
    ['a request that nobody awaits', 'void ask().then(() => fs.promises.appendFile(OUT, String(n)));'],
    ['process.exit(0)', 'fs.appendFileSync(OUT, String(n)); process.exit(0);'],
  ])('finishes the work of %s before each attempt is done', async (_, body) => {
    const OUT = join(await mkdtemp(join(tasks.directory, 'out-')), 'sent');
    const spec = javascript(`const OUT = ${JSON.stringify(OUT)}; export function fit({ n }) { ${body} }`);
    await tasks.run({ ...spec, values: [{ n: 1 }, { n: 2 }], hasOutput: false });
    expect(await readFile(OUT, 'utf8')).toBe('12');
  });

  test.each([
    ["process.on('exit', () => { throw new Error('lost'); });", /^Error: lost .*while the process was ending/],
    ["fs.createWriteStream('no/such/file').write('x');", /ENOENT/],
    ['process.exit(3);', /exit code 3/],
  ])('fails the attempt: %s', async (body, message) => {
    expect((await tasks.failure({ ...javascript(`export function fit() { ${body} }`), hasOutput: false })).message).toMatch(message);
  });
});

describe("the project's tsconfig.json", () => {
  const project = {
    'package.json': '{}',
    'tsconfig.json': '{ "extends": "./base.json", /* A comment. */ "compilerOptions": { "paths": { "@/*": ["./src/*"] } } }',
    'base.json': '{ "compilerOptions": { "target": "ES2020", "experimentalDecorators": true, "jsx": "react", "jsxFactory": "tag" } }',
    'src/facts.tsx': `const tag = (name: string) => name;
      let decorated: unknown;
      class Base { constructor() { Object.assign(this, { n: 3 }); } }
      class Order extends Base { n?: number; @((_: unknown, key: unknown) => { decorated = key; }) total() {} }
      export const facts = () => [new Order().n, decorated, <b />].join();`,
  };
  const entry = `import { facts } from '@/facts';
    export const fit = () => console.log(facts());
    export const source = { run: fit };`;

  test.each(['src/entry.ts', 'src/entry.mjs'])('counts for a function and a module in %s', async (file) => {
    const files = { ...project, [file]: entry };
    for (const program of [{ function: `${file}#fit`, language: 'typescript' }, { module: `${file}#source` }] as const)
      expect((await tasks.run({ program, files, hasOutput: false })).logs).toEqual(['3,total,b\n']);
  });

  test('is not needed for JavaScript to import TypeScript, and the log says if it is invalid', async () => {
    const files = {
      'a.js': "import { n } from './n.ts'; export const fit = () => console.log(n);",
      'n.ts': "export const n: string = 'x';",
    };
    const spec = { program: { function: 'a.js#fit', language: 'typescript' }, hasOutput: false } as const;
    expect((await tasks.run({ ...spec, files })).logs).toEqual(['x\n']);
    const { logs } = await tasks.run({ ...spec, files: { ...files, 'tsconfig.json': '{ "extends": "@tsconfig/missing" }' } });
    expect(logs[0]).toMatch(/^feitian: tsconfig.json is ignored: .*missing.*\nx\n$/);
  });
});
