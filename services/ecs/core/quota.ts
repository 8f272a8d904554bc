import { formatBytes } from '../../base/units.ts';
import { EcsError, type Guest, MIB, type Quota, type Quotas } from '../contract.ts';

type GuestResources = Pick<Guest, 'quotaGroup' | 'cpu' | 'memoryMiB' | 'diskBytes' | 'snapshots'>;
export type QuotaUsage = Required<Quota>;

export const RESOURCES = ['machines', 'cpu', 'memoryMiB', 'diskBytes'] as const;

export const AMOUNT_TEXT: Record<keyof QuotaUsage, (amount: number) => string> = {
  machines: (count) => `${count} ${count === 1 ? 'guest' : 'guests'}`,
  cpu: (cpu) => `${cpu} cpu`,
  memoryMiB: (mib) => `${formatBytes(mib * MIB)} of memory`,
  diskBytes: (bytes) => `${formatBytes(bytes)} of disks and snapshots`,
};

/** Total resources of the ECS guests in a quota group and its subgroups. `machines` is their number. */
export function quotaUsageOf(group: string, all: readonly GuestResources[]): QuotaUsage {
  const guests = all.filter(({ quotaGroup }) => quotaGroup === group || quotaGroup.startsWith(`${group}/`));
  const sum = (amount: (guest: GuestResources) => number): number => guests.reduce((total, guest) => total + amount(guest), 0);
  return {
    machines: guests.length,
    cpu: Math.round(sum(({ cpu }) => cpu) * 1_000) / 1_000,
    memoryMiB: sum(({ memoryMiB }) => memoryMiB),
    diskBytes: sum(({ diskBytes, snapshots }) => snapshots.reduce((total, { bytes }) => total + bytes, diskBytes)),
  };
}

/** Checks a change of the cluster's guests. Only increases are rejected, so a group over its quota can still shrink. Errors: QuotaExceeded. */
export function assertQuotas(quotas: Quotas, before: readonly GuestResources[], after: readonly GuestResources[]): void {
  for (const [group, quota] of Object.entries(quotas)) {
    const [had, has] = [quotaUsageOf(group, before), quotaUsageOf(group, after)];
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
