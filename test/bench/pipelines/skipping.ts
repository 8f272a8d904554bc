/** What a run costs when little or nothing has changed. */
import assert from 'node:assert/strict';
import { inParallel } from '../../../services/base/in-parallel.ts';
import { outputLines, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import type { Row } from '../main.ts';
import { median } from '../nuwa/rounds.ts';

/** @returns the seconds from the start of the job to its result */
async function timeJob({ submit }: TestCluster, document: object, instancesToRun: number): Promise<number> {
  const startedMs = performance.now();
  const { tasks } = await resultOf(await submit(document));
  const seconds = (performance.now() - startedMs) / 1_000;
  assert.equal(
    Object.values(tasks).reduce((sum, { instances, skipped = 0 }) => sum + instances - skipped, 0),
    instancesToRun,
  );
  return seconds;
}

export async function measureUnchanged(cluster: TestCluster, rounds: number): Promise<Row> {
  await cluster.pangu.writeFile('/numbers.csv', 'n\n1\n2\n');
  const outputs: Record<number, unknown> = { 9: '/halfway', 19: { table: 'numbers' } };
  const tasks = Array.from({ length: 20 }, (_, i) => [
    `step${i}`,
    { run: { sql: `select n + 1 as n from ${i === 0 ? "'/numbers.csv'" : `step${i - 1}`}` }, output: outputs[i] },
  ]);
  const document = { name: 'unchanged', tasks: Object.fromEntries(tasks) };
  const first = await timeJob(cluster, document, tasks.length);
  const later: number[] = [];
  while (later.length < rounds) later.push(await timeJob(cluster, document, 0));
  return {
    what: '20 queries in a row, which publish a directory and a table, seconds',
    figures: { 'first run': first, 'nothing changed': median(later), 'nothing changed, slowest': Math.max(...later) },
  };
}

export async function measureOneChangedFile(cluster: TestCluster, files: number, rounds: number): Promise<Row> {
  const put = (file: number, text: string) => cluster.pangu.writeFile(`/files/${file}`, `${text}\n`, { parents: true });
  const texts = Array.from({ length: files }, (_, file) => `file ${file}`);
  await inParallel(texts.entries(), 32, async ([file, text]) => void (await put(file, text)));
  const document = {
    name: 'files',
    tasks: { upper: { run: { command: ['tr', 'a-z', 'A-Z'] }, input: '/files', cache: true, output: '/upper' } },
  };
  const first = await timeJob(cluster, document, files);
  const later: number[] = [];
  for (let round = 0; round < rounds; round++) {
    await put(round, (texts[round] = `changed ${round}`));
    later.push(await timeJob(cluster, document, 1));
  }
  assert.deepEqual(await outputLines(cluster.pangu, '/upper'), texts.map((text) => text.toUpperCase()).sort());
  return {
    what: `a command for each of ${files} files, seconds`,
    figures: { 'first run': first, 'one file changed, one instance runs': median(later) },
  };
}
