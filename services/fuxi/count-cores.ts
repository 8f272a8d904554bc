import { type NuwaClient, parseServiceInfo, SERVICES_PATH } from '../nuwa/contract.ts';
import { TUBO_SERVICE } from './contract.ts';
import { capacityOf } from './core/plan/capacity.ts';
import { nodeOfRegistration } from './core/pool/registration.ts';
import type { ContainerSize } from './sql-contract.ts';

/** How many containers compute at once, by the nodes' registrations. For services whose keys may not ask FuxiMaster. */
export async function countCores(nuwa: Pick<NuwaClient, 'list'>, size: ContainerSize): Promise<number> {
  const { children } = await nuwa.list(`${SERVICES_PATH}/${TUBO_SERVICE}`);
  const nodes = children.flatMap(({ path, value }) => {
    const node = nodeOfRegistration({ instance: path, ...parseServiceInfo(value) }, '');
    if (typeof node === 'string' || node.problem || node.leaving) return [];
    return { ...node.capacity, coreLimits: node.coreLimits, cpuUsed: 0, memoryMiBUsed: 0 };
  });
  return capacityOf(nodes, size).cores;
}
