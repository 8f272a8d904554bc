/** The commands of these guides print what the guides show. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, it } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { Page } from '../../helpers/page.ts';
import { pipelineExample } from '../../helpers/pipelines.ts';

let place: string;
let test: TestCluster;
beforeAll(async () => {
  place = await mkdtemp(join(tmpdir(), 'feitian-test-guides-'));
  test = await openCluster({ dir: join(place, '.feitian'), nodes: 1, cpuPerNode: 4 });
});
afterAll(async () => {
  await test?.stop();
  await deleteClusterData(test.dir);
  await rm(place, { recursive: true, force: true });
});

const follow = async (name: string) => (await Page.open(`${name}.md`, place)).follow();

// The later ones use the database of the first.
it.each(['connections', 'cursors', 'exports', 'mirrors'])('docs/%s.md', { timeout: 600_000 }, follow);

it.each([
  'buckets',
  'dbt',
  'debugging',
  'fixed-paths',
  'functions',
  'libraries',
  'lineage',
  'loading',
  'long-tasks',
  'projects',
  'rate-limits',
  'running-jobs',
  'secrets',
  'skipping',
  'trials',
  'workbooks',
])('docs/%s.md', { timeout: 600_000 }, follow);

it('docs/schedules.md', async () => (await Page.open('schedules.md', place)).follow(['Dates and parameters']));

it('docs/pipelines.md', { timeout: 600_000 }, async () => {
  await writeFile(join(place, 'daily.ts'), await pipelineExample('ts'));
  await writeFile(join(place, 'score.py'), await pipelineExample('python'));
  await (await Page.open('pipelines.md', place)).follow(['Write and run one', 'A value in quotes']);
});
