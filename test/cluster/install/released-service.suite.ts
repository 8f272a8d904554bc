import { describe, expect, it } from 'vitest';
import type { HistoryEntry } from '../../../services/dayu/contract.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';
import { ask } from '../../services/router/ask.ts';

const PATIENT = { timeout: 120_000 };

export const releasedServiceSuite = (released: () => { cluster: TestCluster }) =>
  describe('the service of the released version', () => {
    async function answer(): Promise<unknown> {
      const { text } = await ask(released().cluster.cluster.info.router!.http, { host: 'hello.localhost', path: '/' });
      return JSON.parse(text);
    }
    async function history(kind: HistoryEntry['kind']): Promise<HistoryEntry[]> {
      const { entries } = await released().cluster.dayuMaster.history({ application: 'hello', limit: 100 });
      return entries.filter((entry) => entry.kind === kind).reverse();
    }

    it('runs its last good version, with its configuration', async () => {
      await expect.poll(answer, PATIENT).toMatchObject({ version: '1.1.0', greeting: '你好' });
    });

    it('has its history', async () => {
      expect((await history('release')).map(({ version }) => version)).toEqual(['1.0.0', '1.1.0', '2.0.0']);
      expect((await history('configuration')).map(({ text }) => text)).toEqual([expect.stringContaining('GREETING')]);
      expect((await history('rollout')).at(-1)).toMatchObject({ version: '2.0.0', text: expect.stringContaining('exit code 3') });
    });

    it('is rolled back to its first version, with the configuration of that time', async () => {
      const { code, stderr } = await feitian(['dayu', 'rollback', 'hello', '--to', '1.0.0'], { FEITIAN_DIR: released().cluster.dir });
      expect(code, stderr).toBe(0);
      await expect.poll(answer, PATIENT).toMatchObject({ version: '1.0.0', greeting: 'hello' });
    });
  });
