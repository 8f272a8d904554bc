import { formatBytes } from '../../base/units.ts';
import { EcsError, type Machine, MIB, type Quota, type Quotas } from '../contract.ts';

type Counted = Pick<Machine, 'quotaGroup' | 'cpu' | 'memoryMiB' | 'diskBytes' | 'snapshots'>;
export type Use = Required<Quota>;

export const RESOURCES = ['machines', 'cpu', 'memoryMiB', 'diskBytes'] as const;

export const AMOUNT_TEXT: Record<keyof Use, (amount: number) => string> = {
  machines: (count) => `${count} ${count === 1 ? 'guest' : 'guests'}`,
  cpu: (cpu) => `${cpu} cpu`,
  memoryMiB: (mib) => `${formatBytes(mib * MIB)} of memory`,
  diskBytes: (bytes) => `${formatBytes(bytes)} of disks and snapshots`,
};

/** Total resources of the guests in a quota group and its subgroups. */
export function useOf(group: string, all: readonly Counted[]): Use {
  const machines = all.filter(({ quotaGroup }) => quotaGroup === group || quotaGroup.startsWith(`${group}/`));
  const sum = (amount: (machine: Counted) => number): number => machines.reduce((total, machine) => total + amount(machine), 0);
  return {
    machines: machines.length,
    cpu: Math.round(sum(({ cpu }) => cpu) * 1_000) / 1_000,
    memoryMiB: sum(({ memoryMiB }) => memoryMiB),
    diskBytes: sum(({ diskBytes, snapshots }) => snapshots.reduce((total, { bytes }) => total + bytes, diskBytes)),
  };
}

/** Rejects only increases, so a group that is over its quota can still shrink. Errors: QuotaExceeded. */
export function assertQuotas(quotas: Quotas, before: readonly Counted[], after: readonly Counted[]): void {
  for (const [group, quota] of Object.entries(quotas)) {
    const [had, has] = [useOf(group, before), useOf(group, after)];
    for (const resource of RESOURCES) {
      const limit = quota[resource];
      if (limit === undefined || has[resource] <= limit || has[resource] <= had[resource]) continue;
      const text = AMOUNT_TEXT[resource];
      throw new EcsError(
        'QuotaExceeded',
        `the quota group ${group} may have ${text(limit)}, and would have ${text(has[resource])}; see: feitian ecs quota`,
      );
    }
  }
}
