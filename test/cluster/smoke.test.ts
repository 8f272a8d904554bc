/** The one cluster of `npm test`: a job, a rollout and a query on real Temporal, Postgres and processes. */
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { releaseHello } from '../../infra/cli/demo/hello-releases.ts';
import { openCluster, outputLines, resultOf, type TestCluster } from '../helpers/cluster.ts';
import { feitian } from '../infra/feitian.ts';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await openCluster({ nodes: 2 });
});
afterAll(() => cluster?.stop());

test('a job counts words', async () => {
  await cluster.pangu.writeFile('/books/hamlet', 'to be or\nnot to be\n', { parents: true });
  const document = JSON.parse(await readFile(new URL('../../infra/examples/wordcount-awk.json', import.meta.url), 'utf8'));
  await resultOf(await cluster.submit(document));
  expect(await outputLines(cluster.pangu, '/out/wordcount-awk')).toEqual(['be\t2', 'not\t1', 'or\t1', 'to\t2']);
});

test('a rollout starts a service', async () => {
  await releaseHello(cluster, '1.0.0');
  expect(await (await cluster.rollOut('1.0.0')).result()).toMatchObject({ outcome: 'done' });
});

test('a query sums a CSV file', async () => {
  await cluster.pangu.writeFile('/sales.csv', 'city,amount\nOslo,3\nRome,4\nOslo,5\n');
  const sql = "select city, sum(amount) as total from 'pangu://local/sales.csv' group by city order by city";
  const answer = await feitian(['sql', '-e', sql, '--csv', '--dir', cluster.dir]);
  expect(answer).toMatchObject({ code: 0, stderr: '', stdout: 'city,total\nOslo,8\nRome,4\n' });
});
