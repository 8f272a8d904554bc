import { collectOnScrape, createMetrics, type Sample } from '../../base/metrics.ts';
import { GUEST_METRICS } from '../metrics.ts';
import type { Keeper, KeeperServices } from './keeper.ts';

/** Registers the Prometheus metrics of the guest `machine`. @returns the callbacks through which its keeper counts boots and disk requests */
export function reportMetrics(machine: string, keeper: () => Keeper): Pick<KeeperServices, 'onBoot' | 'onRequest'> {
  const metrics = createMetrics(GUEST_METRICS);
  const sampleOf = (value: number | undefined): Sample<'machine'>[] => (value === undefined ? [] : [{ labels: { machine }, value }]);
  // The guest's process and network (`run.parts`) exist only once it has started. Reading their usage fails if the guest has just ended.
  const readUsage = async () =>
    await keeper()
      .run?.parts?.guest.use()
      .catch(() => undefined);
  const traffic = async () =>
    await keeper()
      .run?.parts?.network.traffic()
      .catch(() => undefined);

  collectOnScrape(metrics.running, () => sampleOf(Number(keeper().run?.wasUp ?? false)));
  collectOnScrape(metrics.diskWaitSeconds, () => sampleOf((Date.now() - (keeper().run?.disk.wait?.sinceMs ?? Date.now())) / 1_000));
  collectOnScrape(metrics.cpuSeconds, async () => sampleOf((await readUsage())?.cpuSeconds));
  collectOnScrape(metrics.memoryBytes, async () => sampleOf((await readUsage())?.memoryBytes));
  collectOnScrape(metrics.networkBytes, async () =>
    Object.entries((await traffic()) ?? {}).map(([direction, value]) => ({ labels: { machine, direction }, value })),
  );

  // Plain numbers instead of counters, because there can be thousands of requests per second.
  const disk = { read: { diskRequests: 0, diskBytes: 0, diskSeconds: 0 }, write: { diskRequests: 0, diskBytes: 0, diskSeconds: 0 } };
  for (const name of ['diskRequests', 'diskBytes', 'diskSeconds'] as const)
    collectOnScrape(metrics[name], () =>
      Object.entries(disk).map(([operation, sums]) => ({ labels: { machine, operation }, value: sums[name] })),
    );
  metrics.boots.inc({ machine }, 0);
  return {
    onBoot: () => metrics.boots.inc({ machine }),
    onRequest(operation, bytes, ms) {
      disk[operation].diskRequests++;
      disk[operation].diskBytes += bytes;
      disk[operation].diskSeconds += ms / 1_000;
    },
  };
}
