import { GIB, type Guest } from '../../../../services/ecs/contract.ts';

export function guestOf(name: string, more: Partial<Guest> = {}): Guest {
  return {
    ...{
      name,
      id: Buffer.from(name.padEnd(6)).toString('hex').slice(0, 12),
      revision: 0,
      quotaGroup: 'default',
      user: 'ann',
      origin: 'debian',
    },
    ...{ engine: 'kvm', cpu: 1, memoryMiB: 1024, diskBytes: 10 * GIB, keys: [], address: '10.99.0.2', ports: [], reaches: [] },
    ...{ wanted: 'running', node: 'n1', snapshots: [], createdAtMs: 0 },
    ...more,
  };
}
