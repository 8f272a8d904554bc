import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { pipelineExample } from '../helpers/pipelines.ts';

/** Feitian as somebody has it who never saw its sources: packed, then installed into an empty project. */
const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const TSC = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
const OLD_TYPESCRIPT = '5.9';

let project: string;

/** Errors have all that the program said. @returns its standard output. */
async function run(command: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, FEITIAN_BUILD: undefined, NO_COLOR: '1', npm_config_prefer_offline: 'true', npm_config_audit: 'false' };
  try {
    return (await promisify(execFile)(command, args, { cwd: project, env, maxBuffer: 64 * 1024 * 1024 })).stdout;
  } catch (error) {
    const { stdout, stderr } = error as { stdout: string; stderr: string };
    throw new Error(`${command} ${args.join(' ')}:\n${stdout}${stderr}`, { cause: error });
  }
}

beforeAll(async () => {
  project = await mkdtemp(join(tmpdir(), 'feitian-test-install-'));
  const [packed] = JSON.parse(await run('npm', 'pack', ROOT, '--json')) as { filename: string; files: { path: string }[] }[];
  expect(
    packed!.files.filter(({ path }) => /^(test|\.ci|node_modules)\/|\.test\.ts$/.test(path) && !path.includes('job-templates/')),
  ).toEqual([]);
  await writeFile(join(project, 'package.json'), JSON.stringify({ name: 'somebodys', private: true, type: 'module' }));
  await run('npm', 'install', join(project, packed!.filename), `typescript@${OLD_TYPESCRIPT}`);
}, 900_000);

afterAll(async () => {
  await run('npx', 'feitian', 'down', '--delete-data').catch(() => {});
  await rm(project, { recursive: true, force: true });
});

/** Writes the program of a page that uses `feitian/client`. @returns its file */
async function programOf(page: string): Promise<string> {
  const text = await readFile(join(ROOT, 'docs', page), 'utf8');
  const program = [...text.matchAll(/```ts\n(.*?)```/gs)].map(([, block]) => block!).find((block) => block.includes('feitian/client'));
  const file = page.replace('.md', '.ts');
  await writeFile(join(project, file), program!);
  return file;
}

const PIPELINE = "import { sql } from 'feitian/pipeline'; export const answer = () => sql`select 6 * 7`.value<number>();";
const OWN_WORKER = `
import { readFileSync } from 'node:fs';
import { Client } from '@temporalio/client';
import { NativeConnection, Worker } from '@temporalio/worker';

const connection = await NativeConnection.connect({ address: JSON.parse(readFileSync('.feitian/cluster.json')).temporal.address });
const worker = await Worker.create({ connection, taskQueue: 'own', workflowsPath: process.cwd() + '/answer.ts' });
console.log(await worker.runUntil(new Client({ connection }).workflow.execute('answer', { taskQueue: 'own', workflowId: 'own' })));
await connection.close();
`;

test('an installed feitian runs a job, and the programs of the manual', async () => {
  await run('npx', 'feitian', 'up', '--together', '--nodes', '1', '--nuwa-servers', '1', '--no-monitoring');
  await writeFile(join(project, 'books.txt'), 'to be or not to be\n');
  await run('npx', 'feitian', 'fs', 'put', 'books.txt', '/books/');
  const job = join('node_modules', 'feitian', 'infra', 'examples', 'wordcount.json');
  expect(await run('npx', 'feitian', 'job', 'submit', job, '--wait')).toMatch(/phase +done/);
  const words = await run('npx', 'feitian', 'fs', 'cat', '/out/wordcount/part-*');
  expect(words.split('\n').sort()).toEqual(['', 'be\t2', 'not\t1', 'or\t1', 'to\t2']);
  expect(await run('npx', 'tsx', await programOf('files.md'))).toContain('/notes/first 6\n');
  await run('npx', 'tsx', await programOf('coordination.md'));
  expect(await run('npx', 'feitian', 'nuwa', 'get', '/config/limit')).toBe('200');
  await writeFile(join(project, 'answer.ts'), PIPELINE);
  await writeFile(join(project, 'worker.mjs'), OWN_WORKER);
  expect(await run('npx', 'feitian', 'pipeline', 'run', 'answer.ts')).toMatch(/result +answer: .*42/);
  expect(await run(process.execPath, 'worker.mjs')).toBe('42\n');
  await run('git', 'init', '--quiet');
  expect(await run('git', 'status', '--short', '.feitian')).toBe('');
  expect(await run('npx', 'feitian', 'down', '--delete-data')).toMatch(/removed/);
}, 900_000);

const PROGRAM = `
import { type JobDocument, job as makeJob, type MapProgram } from 'feitian/sdk';

export const words: MapProgram = {
  map(record, emit) {
    for (const word of record.toString().split(' ')) emit(word, record.bytes().readUInt8(0));
  },
};
export const job: JobDocument = { name: 'words', tasks: { map: { run: { module: 'words.ts#words' }, instances: 2 } } };
export const made: JobDocument = makeJob('words')
  .task('map', { run: { module: 'words.ts#words' } })
  .pipe('pangu://local/books/**', 'map');
// @ts-expect-error there is no such task
makeJob('words').pipe('pangu://local/books/**', 'map');
// @ts-expect-error a task must say what it runs
export const wrong: JobDocument = { name: 'words', tasks: { map: { instances: 2 } } };
// @ts-expect-error there is no such method
export const wrongBytes: MapProgram = { map: (record) => record.bytes().nothing() };
`;

test.each([
  [OLD_TYPESCRIPT, 'nodenext'],
  [OLD_TYPESCRIPT, 'commonjs'],
  ['newest', 'nodenext'],
  ['newest', 'commonjs'],
])('the types of feitian/sdk and feitian/pipeline compile in a new project: TypeScript %s, module %s', async (version, module) => {
  const compiler = version === 'newest' ? TSC : join(project, 'node_modules', 'typescript', 'bin', 'tsc');
  await rm(join(project, 'tsconfig.json'), { force: true });
  await run(process.execPath, compiler, '--init', '--module', module);
  await writeFile(join(project, 'words.ts'), PROGRAM);
  await writeFile(join(project, 'daily.ts'), await pipelineExample('ts'));
  const programs = await Promise.all(['files.md', 'coordination.md'].map(programOf));
  // They wait at the top level, which commonjs does not have.
  if (module === 'commonjs') for (const file of programs) await rm(join(project, file));
  // In commonjs, what `--init` writes asks for `import x = require()` in each file.
  await run(process.execPath, compiler, '-p', '.', ...(module === 'commonjs' ? ['--verbatimModuleSyntax', 'false'] : []));
});
