import { mkdtempSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { probeAccessTimes } from '../../../services/fuxi/tubo/file-reads.ts';
import { openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { commitAll, git } from '../../helpers/git.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { lacks } from '../../helpers/requirements.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { lacksPythonTables } from '../../services/fuxi/functions/table-tasks.ts';
import { type Files, writeFiles } from '../../services/libraries/tiny-packages.ts';
import { generateProject } from './generated-project.ts';

const root = mkdtempSync(join(tmpdir(), 'feitian-test-projects-'));
/** Elsewhere more tasks run again. */
const seesAllReads = (await probeAccessTimes(root)) === 'reads and copies';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 2, memoryMiBPerNode: 4096 });
});
afterAll(async () => {
  await test?.stop();
  rmSync(root, { recursive: true });
});
const { succeed } = pipelines(() => test);

function projectWith(files: Files): string {
  const directory = mkdtempSync(join(root, 'project-'));
  writeFiles(directory, files);
  return directory;
}

async function submit(document: string) {
  const id = newId('project');
  await succeed('job', 'submit', document, '--id', id, '--wait');
  return resultOf(test.temporal.workflow.getHandle(id));
}

describe.skipIf(lacksPythonTables())('a generated project', () =>
  it.each(Array.from({ length: seeds(9, 3) }, (_, round) => RUN_SEED + round))(
    'gives the rows of plain Python or tsx, also after edits and with skipping: %i',
    { timeout: 600_000 },
    async (seed) => {
      const { files, document, edits, callDirectly } = generateProject(seed);
      const directory = projectWith(files);
      async function compare(after: string): Promise<boolean> {
        const { values, tasks } = await submit(join(directory, document));
        expect(
          values!.lines!.map(({ line }) => line),
          `${after} in ${JSON.stringify(files)}`,
        ).toEqual(await callDirectly(directory));
        return tasks.price!.skipped === tasks.price!.instances;
      }
      await compare('the first run');
      // After a skipped run, the task still depends on what it has read when it last ran.
      for (const { path, text, isRead } of [edits[2 + (seed % 2)]!, edits[Math.floor(seed / 2) % 2]!]) {
        writeFiles(directory, { [path]: text });
        const isSkipped = await compare(`an edit of ${path}`);
        if (seesAllReads) expect(isSkipped, path).toBe(!isRead);
      }
    },
  ),
);

describe.skipIf(lacks('make'))('a checkout', { timeout: 600_000 }, () => {
  const documentOf = (name: string, script: string, more: object = {}) =>
    JSON.stringify({
      name,
      project: '.',
      tasks: { build: { run: { command: ['sh', '-ec', script], stdout: 'json' }, cache: true, result: true, ...more } },
    });

  it('is built as Make builds it, is skipped as a fresh clone, and is built again after a touch', async () => {
    const files = { '.gitignore': 'out', Makefile: 'out/n: data\n\tcp data $@\n', data: '{"n":2}', 'out/n': '{"n":1}' };
    const directory = commitAll(projectWith({ ...files, 'job.json': documentOf('made', 'make -s; cat out/n') }));
    utimesSync(join(directory, 'data'), 1, 1);
    async function build(checkout: string) {
      const { values, tasks, warnings = [] } = await submit(join(checkout, 'job.json'));
      return [values!.build![0]!.n, tasks.build!.skipped ?? 0, ...warnings];
    }
    expect(await build(directory)).toEqual([1, 0]);
    const clone = projectWith({});
    git(clone, 'clone', directory, '.');
    for (const _ of [1, 2]) expect(await build(clone)).toEqual([1, 1, expect.stringContaining('a fresh clone keeps')]);
    utimesSync(join(clone, 'data'), new Date(), new Date());
    expect(await build(clone)).toEqual([2, 0]);
  });

  it('can be changed by each instance, without a trace for the next', async () => {
    const script = 'cat out/a; echo "$FEITIAN_EACH_N" > out/a; touch out/b; rm out/c; mkdir out/d';
    const document = documentOf('changed', script, { forEach: { n: [1, 2, 3] }, atOnce: 1 });
    const directory = projectWith({ 'out/a': '{"a":0}', 'out/b': '', 'out/c': '', 'job.json': document });
    expect((await submit(join(directory, 'job.json'))).values!.build).toMatchObject([{ a: 0 }, { a: 0 }, { a: 0 }]);
  });

  it('explains the failure for a file that stayed behind', async () => {
    const document = documentOf('behind', 'cat data/a.csv', { retry: { maxAttempts: 1 } });
    const directory = projectWith({ '.gitignore': 'data', 'data/a.csv': '', 'job.json': document });
    await expect(submit(join(directory, 'job.json'))).rejects.toThrow('data/a.csv is not sent, because Git ignores it');
  });
});

describe.runIf(seesAllReads)('a task depends on the files that it has read', { timeout: 300_000 }, () => {
  it('in any of its instances, also in those that were skipped since, and a query only on its own', async () => {
    const each = { run: { command: ['sh', '-c', 'cat "$FEITIAN_EACH_NAME.json"'], stdout: 'json' }, cache: true, result: true };
    const queries = { cities: { run: { sql: "from 'cities.csv'" }, result: true }, one: { run: { sql: 'select 1' }, result: true } };
    const documentFor = (name: string[]) =>
      JSON.stringify({ name: 'each', project: '.', tasks: { each: { ...each, forEach: { name } }, ...queries } });
    const directory = projectWith({
      'job.json': documentFor(['a']),
      'a.json': '{"n":1}',
      'b.json': '{"n":2}',
      'cities.csv': 'city\nUlm\n',
    });
    async function runAfter(edits: Files) {
      writeFiles(directory, edits);
      const { values, tasks } = await submit(join(directory, 'job.json'));
      return [
        values!.each!.map(({ n }) => n),
        values!.cities![0]!.city,
        ...['each', 'cities', 'one'].map((name) => tasks[name]!.skipped ?? 0),
      ];
    }
    await runAfter({});
    expect(await runAfter({ 'job.json': documentFor(['a', 'b']) })).toEqual([[1, 2], 'Ulm', 1, 1, 1]);
    expect(await runAfter({ 'a.json': '{"n":3}' })).toEqual([[3, 2], 'Ulm', 0, 1, 1]);
    expect(await runAfter({ 'cities.csv': 'city\nAix\n' })).toEqual([[3, 2], 'Aix', 2, 0, 1]);
    expect(await runAfter({ 'new.json': '{}' })).toEqual([[3, 2], 'Aix', 0, 0, 1]);
  });

  const DAY = '2026-01-01';
  const schedule = { cron: '0 2 1 1 *' };
  const FUNCTION = {
    'src/total.mjs': "import { RATE } from './rates.mjs';\nexport const total = () => [{ RATE }];",
    'src/rates.mjs': 'export const RATE = 1;',
  };
  const job = {
    name: 'totals',
    project: '..',
    schedule,
    tasks: { total: { run: { typescript: 'src/total.mjs#total' }, cache: true, output: '/totals/{date}' } },
  };
  const pipeline = `import { typescript } from 'feitian/pipeline';
    export const config = ${JSON.stringify({ project: '..', schedule })};
    export const sums = ({ date }) => typescript('src/total.mjs#total', { cache: true }).publish('/sums/' + date);`;

  it.each([
    ['totals', ['job', 'apply'], 'jobs/totals.json', JSON.stringify(job)],
    ['sums', ['pipeline', 'deploy'], 'jobs/sums.ts', pipeline],
  ])('so a day of %s is stale only after an edit of these', async (name, apply, path, text) => {
    const directory = projectWith({ ...FUNCTION, 'README.md': 'Totals', [path]: text });
    await succeed(...apply, join(directory, path));
    await succeed('job', 'backfill', name, '--from', DAY, '--to', DAY, '--wait');
    async function stateAfter(edits: Files): Promise<string> {
      writeFiles(directory, edits);
      await succeed(...apply, join(directory, path));
      return (await succeed('job', 'days', name, '--from', DAY, '--to', DAY)).periods[0].state;
    }
    expect(await stateAfter({ 'README.md': 'The totals' })).toBe('done');
    expect(await stateAfter({ 'src/rates.mjs': 'export const RATE = 2;' })).toBe('stale');
  });
});
