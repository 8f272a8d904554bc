import { describe, expect, it } from 'vitest';
import { idOf } from '../../fixtures/released/cluster/job-contents.ts';
import { GUESSED, KEYED, KEYED_WITH_TOTAL, NAMES, RETRIABLE, RETRIED } from '../../fixtures/released/cluster/reuse-contents.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';

export const releasedReuseSuite = (released: () => { cluster: TestCluster }) =>
  describe('the kept outputs and failed runs of the released version', () => {
    const jobs = shortJobs(() => released().cluster);

    /** The document of a retry of the job's first run. `job retry` would refuse a run that is older than a day. */
    async function retryOf<Job extends { name: string }>(job: Job): Promise<Job & { retryOf: string }> {
      for await (const { runId, status } of released().cluster.temporal.workflow.list({ query: `WorkflowId = '${idOf(job, 1)}'` }))
        if (status.name === 'FAILED') return { ...job, retryOf: runId };
      throw new Error(`${job.name} has no failed run`);
    }

    it('are not reused if a wrong key has kept an old total', async () => {
      const total = () => jobs.sql("select amount from totalled where shop = 'Total'");
      expect(await total()).toEqual([[10_000]]);
      await jobs.run(KEYED_WITH_TOTAL.tasks, KEYED_WITH_TOTAL);
      expect(await total()).toEqual([[10_500]]);
    });

    it('are not reused if their encoding was guessed', async () => {
      const names = async () => (await jobs.sql('from guessed order by name')).flat();
      expect(await names()).toEqual(['Kowalski', 'Wa³êcka']);
      expect((await jobs.fail(GUESSED.tasks, GUESSED)).message).toContain('line 2 is not UTF-8 text');
      const input = { path: NAMES.path, options: { encoding: 'windows-1250' } };
      await jobs.run({ read: { ...GUESSED.tasks.read, input } }, { name: GUESSED.name });
      expect(await names()).toEqual(['Kowalski', 'Wałęcka']);
    });

    it('follow a change, and then compute only the changed key', async () => {
      const amounts = () => jobs.sql('select shop, amount from keyed where amount != 100 order by shop');
      expect(await amounts()).toEqual([['shop 7', 600]]);
      await jobs.sql("insert into receipts values ('shop 8', 1)");
      await jobs.run(KEYED.tasks, KEYED);
      await jobs.sql("insert into receipts values ('shop 9', 2)");
      expect(await jobs.notes(KEYED.tasks, KEYED)).toContain('only for 1 changed key');
      expect(await amounts()).toEqual([
        ['shop 7', 600],
        ['shop 8', 101],
        ['shop 9', 102],
      ]);
      expect(await jobs.sql('select count(*)::int from keyed')).toEqual([[100]]);
    });

    it('refuse a second retry of a run that the released version has retried', async () => {
      expect(await jobs.fail(RETRIED.tasks, await retryOf(RETRIED))).toMatchObject({ type: 'AlreadyRetried' });
      expect(await jobs.sql('select quotient from retried')).toEqual([[4]]);
    });

    it('retry a failed run with its finished task', async () => {
      expect(await jobs.notes(RETRIABLE.tasks, await retryOf(RETRIABLE))).toContain('reused from the failed run: draw');
      expect(await jobs.sql('select quotient from retriable')).toEqual([[4]]);
    });
  });
