import { expect, test } from 'vitest';
import { formerJobsOf } from '../../../../activities/fuxi/repair/former-names.ts';
import type { PlannerSources } from '../../../../activities/fuxi/repair/sources.ts';
import { originOf } from '../../../../services/fuxi/core/document/origin.ts';
import { batchOf } from '../../../../services/fuxi/core/document/row-changes.ts';
import { identityOf } from '../../../../services/fuxi/core/schedule/run-identity.ts';
import { runWrites } from '../../../../services/fuxi/core/schedule/run-writes.ts';
import { dailyJob, openJobAt } from '../../../helpers/linked-job.ts';

const jobAt = await openJobAt();
const DAY = '2026-01-05';

test.each<[string, { name?: string; date?: string; table?: string; isScheduled?: boolean }, boolean]>([
  ['a job without a schedule', {}, true],
  ['a job with a schedule', { isScheduled: true }, false],
  ['the job itself', { name: 'a' }, false],
  ['another day', { date: '2026-01-04' }, false],
  ['another table', { table: 'p' }, false],
])(
  'whether an append of %s counts as one under a former name',
  async (_, { name = 'old', date = DAY, table = 'o', isScheduled }, counts) => {
    for (const target of [{}, { connection: 'shop' }]) {
      const appending = (to: string) => dailyJob('select 1', { output: { ...target, table: to, append: true } });
      const document = { ...appending(table), name, date, parameters: { city: 'a/b c' } };
      const earlier = await jobAt(document, date);
      const run = {
        outcome: 'done',
        ...identityOf(document, { plannedMs: 0, hasParent: false }),
        ...runWrites(originOf(document, { plannedMs: 0, hasParent: false }), earlier, 0),
      };
      const sources = {
        schedules: { find: async () => (isScheduled ? { name } : undefined), ofJobs: async () => [], ofClients: async () => [] },
        shennong: { jobNames: async () => ({ jobs: [{ name, quotaGroup: 'default' }] }), runsOfJob: async () => ({ runs: [run] }) },
        readTable: async (wanted: string) => ({ files: wanted === table ? [{}, { batch: batchOf(earlier, 't') }] : [] }),
      } as unknown as PlannerSources;
      const former = formerJobsOf(sources, { name: 'a', quotaGroup: 'default' });
      expect(await former.findName(DAY)).toBe(counts || table !== 'o' ? 'old' : undefined);
      const rows = await former.findRows(await jobAt(appending('o'), DAY));
      expect(rows).toEqual(counts ? expect.stringMatching(/the job old, .* to o .*for 2026-01-05$/) : undefined);
    }
  },
);
