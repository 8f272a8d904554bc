import { sumResources } from '../../core/pool/resources.ts';
import { listWaitingRequests } from '../../core/pool/why.ts';
import type { FuxiMaster } from '../master.ts';

/**
 * FuxiMaster's method `nodes`: lists each node's total and used resources, and the waiting TaskMasters with their reasons. `capacity` is only what
 * jobs may use, which is less than the total if services run on the node.
 */
export function createListNodes({ pool }: FuxiMaster) {
  return async () => {
    const nodes = [...pool.nodes.values()].map(
      ({ id, rack, capacity, services, containers, problem, reservedFor, coreLimits, lendsCores }) => {
        const used = sumResources([...containers.values()].map((container) => container.resources));
        const { cpu, memoryMiB } = services?.nodeTotal ?? capacity;
        return {
          id,
          rack,
          cpu,
          memoryMiB,
          cpuUsed: used.cpu + (services?.cpu ?? 0),
          memoryMiBUsed: used.memoryMiB + (services?.memoryMiB ?? 0),
          containers: containers.size,
          ...(coreLimits ? { coreLimits, lendsCores } : {}),
          ...(services ? { services: { cpu: services.cpu, memoryMiB: services.memoryMiB } } : {}),
          ...(problem ? { problem } : {}),
          ...(pool.drained.has(id) ? { isDrained: true } : {}),
          ...(reservedFor.length > 0 ? { reservedFor: [...reservedFor] } : {}),
        };
      },
    );
    nodes.sort((a, b) => (a.id < b.id ? -1 : 1));
    return { nodes, waiting: listWaitingRequests(pool) };
  };
}
