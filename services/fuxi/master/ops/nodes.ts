import { sumResources } from '../../core/pool/resources.ts';
import { listWaitingRequests } from '../../core/pool/why.ts';
import type { FuxiMaster } from '../master.ts';

/**
 * FuxiMaster's method `nodes`: lists each node's total and used resources, and the waiting TaskMasters with their reasons. `capacity` is only what
 * jobs may use; if services run on the node, `services.whole` has its total. `owners` are the quota groups for which the node is reserved.
 */
export function createNodes({ pool }: FuxiMaster) {
  return async () => {
    const nodes = [...pool.nodes.values()].map(({ id, rack, capacity, services, containers, problem, owners }) => {
      const used = sumResources([...containers.values()].map((container) => container.resources));
      const { cpu, memoryMiB } = services?.whole ?? capacity;
      return {
        id,
        rack,
        cpu,
        memoryMiB,
        cpuUsed: used.cpu + (services?.cpu ?? 0),
        memoryMiBUsed: used.memoryMiB + (services?.memoryMiB ?? 0),
        containers: containers.size,
        ...(services ? { services: { cpu: services.cpu, memoryMiB: services.memoryMiB } } : {}),
        ...(problem ? { problem } : {}),
        ...(owners.length > 0 ? { reservedFor: [...owners] } : {}),
      };
    });
    nodes.sort((a, b) => (a.id < b.id ? -1 : 1));
    return { nodes, waiting: listWaitingRequests(pool) };
  };
}
