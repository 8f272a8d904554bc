/** The commands of these guides print what the guides show. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, it } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { Page } from '../../helpers/page.ts';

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

// The second and the third use the database of the first.
it.each(['connections', 'cursors', 'exports', 'rate-limits', 'loading', 'trials', 'debugging'])(
  'docs/%s.md',
  { timeout: 900_000 },
  async (name) => {
    await (await Page.open(`${name}.md`, place)).follow();
  },
);
