import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { ensureTemporalCli } from '../../../infra/setup/temporal.ts';
import { newId } from '../../../services/base/ids.ts';
import { leftovers, outputLines, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { awkwardTexts, referenceCounts } from '../../helpers/word-count.ts';

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const EXAMPLES = join(ROOT, 'infra', 'examples');

/** Small chunks, so that lines and words lie across many chunk and split borders. */
const CHUNK_BYTES = 64 * 1024;

export const wordCountSuite = (cluster: () => TestCluster) =>
  describe('word count on a real cluster', () => {
    let test: TestCluster;
    let expected: string[];

    beforeAll(async () => {
      test = cluster();
      const texts = join(test.dir, 'texts');
      await mkdir(texts);
      const paths: string[] = [];
      for (const [name, bytes] of awkwardTexts(7, 600_000, 5 * CHUNK_BYTES)) {
        await writeFile(join(texts, name), bytes);
        paths.push(join(texts, name));
        await test.pangu.writeFile(`/books/${name}`, bytes, { chunkBytes: CHUNK_BYTES, parents: true });
      }
      expected = await referenceCounts(paths);
    });

    async function document(file: string, output: string, input = '/books/**'): Promise<Record<string, unknown>> {
      const text = await readFile(join(EXAMPLES, file), 'utf8');
      const placed = text
        .replace(/pangu:\/\/local\/out\/[^"]+/, `pangu://local${output}`)
        .replace('pangu://local/books/**', `pangu://local${input}`);
      return JSON.parse(placed);
    }

    it('gives the counts of tr, sort and uniq in the C locale, byte for byte (module)', async () => {
      const output = `/out/${newId('module')}`; // so that a second try is one
      const handle = await test.submit(await document('wordcount.json', output));
      const result = await resultOf(handle);
      expect(await outputLines(test.pangu, output)).toEqual(expected);
      expect(result.tasks.map!.bytesIn).toBeGreaterThan(1_000_000);
      expect(result.tasks.map!.instances).toBeGreaterThan(10);
      expect(await leftovers(test.pangu)).toEqual([]);
      const names: string[] = [];
      for await (const entry of test.pangu.readdir(output)) names.push(entry.path.split('/').at(-1)!);
      expect(names).toEqual(Array.from({ length: 8 }, (_, i) => `part-0000${i}`));
    });

    it('gives the same when map and reduce are commands in another language', async () => {
      const output = `/out/${newId('command')}`;
      await resultOf(await test.submit(await document('wordcount-awk.json', output)));
      expect(await outputLines(test.pangu, output)).toEqual(expected);
    });

    it('gives the same to two tasks that read one output', async () => {
      const output = `/out/${newId('twice')}`;
      const job = (await document('wordcount.json', `${output}/one`)) as { tasks: Record<string, unknown>; pipes: unknown[] };
      job.tasks.again = { ...(job.tasks.reduce as object), instances: 3 };
      job.pipes.push(
        { source: { accessPoint: 'map:output' }, destination: { accessPoint: 'again:input' }, shuffle: 'hash' },
        { source: { accessPoint: 'again:output' }, destination: { filePattern: `pangu://local${output}/two` } },
      );
      const { outputs } = await resultOf(await test.submit(job));
      expect(outputs.map(({ files }) => files)).toEqual([8, 3]);
      for (const each of ['one', 'two']) expect(await outputLines(test.pangu, `${output}/${each}`)).toEqual(expected);
    });

    it('joins all parts of the input with a side input', async () => {
      const output = `/out/${newId('join')}`;
      const cities = Array.from({ length: 20_000 }, (_, i) => `${i},${i % 3}\n`).join('');
      await test.pangu.writeFile('/cities/all.csv', cities, { chunkBytes: CHUNK_BYTES, parents: true });
      await test.pangu.writeFile('/countries/all.csv', 'country,name\n0,Peru\n1,Mali\n2,Laos\n', { parents: true });
      const pipe = (path: string, to: string, more: object) => ({
        source: { filePattern: `pangu://local${path}`, ...more },
        destination: { accessPoint: to },
      });
      const job = {
        name: 'join',
        tasks: { join: { run: { sql: "select name from input join countries on country = split_part(line, ',', 2)::int" } } },
        pipes: [
          pipe('/cities/*', 'join:input', { splitBytes: CHUNK_BYTES }),
          pipe('/countries/*', 'join:countries', { format: 'csv' }),
          { source: { accessPoint: 'join:output' }, destination: { filePattern: `pangu://local${output}` } },
        ],
      };
      const { tasks } = await resultOf(await test.submit(job));
      expect(tasks.join!.instances).toBeGreaterThan(1);
      const names = await outputLines(test.pangu, output);
      expect(['Peru', 'Mali', 'Laos'].map((name) => names.filter((line) => line === name).length)).toEqual([6_667, 6_667, 6_666]);
    });

    it('gives the same in partitions, with all records of a word in one file', async () => {
      const output = `/out/${newId('partitions')}`;
      const { tasks, pipes } = (await document('wordcount.json', output)) as { tasks: Record<string, unknown>; pipes: object[] };
      const words = { source: { accessPoint: 'map:output' }, destination: { filePattern: `pangu://local${output}`, partitions: 3 } };
      const { outputs } = await resultOf(await test.submit({ name: 'partitions', tasks: { map: tasks.map }, pipes: [pipes[0], words] }));
      expect(outputs.map(({ files }) => files)).toEqual([3]);
      const wordsOf = async (part: number): Promise<Set<string>> => {
        const lines = (await test.pangu.readFile(`${output}/part-0000${part}`)).toString('latin1').split('\n').slice(0, -1);
        return new Set(lines.map((line) => line.slice(0, line.lastIndexOf('\t'))));
      };
      const files = await Promise.all([0, 1, 2].map(wordsOf));
      expect(files.map(({ size }) => size).reduce((sum, size) => sum + size)).toBe(expected.length);
      expect(new Set(files.flatMap((words) => [...words])).size).toBe(expected.length);
    });

    it('gives the same with SQL', async () => {
      const output = `/out/${newId('sql')}`;
      await resultOf(await test.submit(await document('wordcount-sql.json', output, '/books/no-final*')));
      expect(await outputLines(test.pangu, output)).toEqual(await referenceCounts([join(test.dir, 'texts', 'no-final-newline.txt')]));
    });

    it('gives the same however it is submitted: temporal CLI, plain client, feitian', async () => {
      const words = join(test.dir, 'texts', 'no-final-newline.txt');
      const wanted = await referenceCounts([words]);
      const { address, namespace } = test.cluster.info.temporal;
      const names = { cli: newId('by-cli'), client: newId('by-client'), feitian: newId('by-feitian') };
      const input = async (name: string): Promise<string> => {
        const path = join(test.dir, `${name}.json`);
        await writeFile(path, JSON.stringify(await document('wordcount.json', `/out/${name}`, '/books/no-final*')));
        return path;
      };

      const { path: temporal } = await ensureTemporalCli();
      const common = ['--address', address, '--namespace', namespace];
      const byCli = run(temporal, [
        'workflow',
        'start',
        '--type',
        'fuxiJob',
        '--task-queue',
        'feitian',
        '--workflow-id',
        names.cli,
        '--input-file',
        await input(names.cli),
        ...common,
      ]).then(() => run(temporal, ['workflow', 'result', '--workflow-id', names.cli, ...common]));

      // A program that knows nothing of this repository.
      const plain = join(test.dir, 'plain.mjs');
      await writeFile(
        plain,
        `import { createRequire } from 'node:module';
       import { readFileSync } from 'node:fs';
       const { Client, Connection } = createRequire(${JSON.stringify(join(ROOT, 'package.json'))})('@temporalio/client');
       const connection = await Connection.connect({ address: ${JSON.stringify(address)} });
       const client = new Client({ connection });
       const document = JSON.parse(readFileSync(process.argv[2], 'utf8'));
       await client.workflow.execute('fuxiJob', { taskQueue: 'feitian', workflowId: ${JSON.stringify(names.client)}, args: [document] });
       await connection.close();`,
      );
      const byClient = run(process.execPath, [plain, await input(names.client)]);

      const feitian = join(ROOT, 'infra', 'bin', 'feitian.mjs');
      const byFeitian = run(process.execPath, [feitian, 'job', 'submit', await input(names.feitian), '--wait', '--dir', test.dir]);
      await Promise.all([byCli, byClient, byFeitian]);

      for (const name of Object.values(names)) expect(await outputLines(test.pangu, `/out/${name}`), name).toEqual(wanted);
    });
  });
