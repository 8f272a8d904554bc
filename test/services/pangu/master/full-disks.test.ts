import { afterAll, beforeAll, expect, it } from 'vitest';
import { RateLimiter } from '../../../../services/pangu/core/pace.ts';
import { REPAIR_DEFAULTS } from '../../../../services/pangu/core/repair-settings.ts';
import { repairChunks } from '../../../../services/pangu/master/control/repair-chunks.ts';
import { findReplicationProblems } from '../../../../services/pangu/master/control/replication-problems.ts';
import { fsckChunks } from '../../../../services/pangu/master/ops/fsck.ts';
import { ledger } from '../../../../services/pangu/master/ops/ledger.ts';
import { type TestMetadata, withMetadata } from '../../../helpers/pangu-metadata.ts';

let metadata: TestMetadata;
beforeAll(async () => {
  metadata = await withMetadata();
});
afterAll(() => metadata.stop());

it('a file that is written with fewer copies than it wants, as disks are full, is told of by fsck and once by the ledger', async () => {
  const { context } = metadata;
  metadata.servers = metadata.servers.map((server) => ({ ...server, freeBytes: server.id === 'n1' ? 1e12 : 10 }));
  await metadata.file('/one-copy', { length: 100 });
  // Nobody answers for these servers.
  const { problems } = await fsckChunks(context, { path: '/', limit: 10, verify: false, silent: ['n1'] });
  expect(problems).toMatchObject([{ kind: 'under', path: '/one-copy', detail: '1 of 3 replicas, and no other server has enough space' }]);
  const control = { ...context, holder: 'test', ending: new AbortController().signal, repairSettings: async () => REPAIR_DEFAULTS };
  for (let look = 0; look < 2; look++) {
    const { lacking } = await findReplicationProblems(context, 10);
    expect(await repairChunks(control, lacking, new RateLimiter(1e9))).toEqual({ made: 0, bytes: 0 });
  }
  const { entries } = await ledger(context, { limit: 10 });
  expect(entries).toMatchObject([
    { kind: 'chunkShort', bytes: 100, cause: 'no chunk server has enough space for another replica; it is on n1' },
  ]);
});
