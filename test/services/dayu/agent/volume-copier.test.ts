import { expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { createMetrics } from '../../../../services/base/metrics.ts';
import { VolumeCopier } from '../../../../services/dayu/agent/volume-copier.ts';
import type { HeldVolumeSet } from '../../../../services/dayu/agent/volume-sets.ts';
import { DAYU_AGENT_METRICS } from '../../../../services/dayu/metrics.ts';
import type { PanguClient } from '../../../../services/pangu/contract.ts';

test('a volume whose copy fails is reported until its instance gives it up', async () => {
  const copier = new VolumeCopier({
    pangu: {} as PanguClient,
    held: { lost: new AbortController().signal, copies: {}, generation: 1, update: async () => {} } as unknown as HeldVolumeSet,
    volume: 'data',
    directory: '/nonexistent',
    to: '/copies',
    copyEveryMs: 86_400_000,
    labels: { application: 'shop', service: 'web', volume: '1/data' },
    log: silentLogger,
  });
  // Agents of other tests may have run in this process.
  const reported = async () =>
    (await createMetrics(DAYU_AGENT_METRICS).volumeCopyFailed.get()).values.filter(({ labels }) => labels.application === 'shop');
  await expect(copier.copy(new AbortController().signal)).rejects.toThrow();
  expect(await reported()).toEqual([{ labels: { application: 'shop', service: 'web', volume: '1/data' }, value: 1 }]);
  await copier.stop();
  expect(await reported()).toEqual([]);
});
