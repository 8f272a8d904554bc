/** Activities for the placement of a guest (`machine`): finding nodes for it, and managing the Dayu service that runs its keeper. */
import { packDescriptor, Routes, uploadPackage } from '../../services/dayu/client.ts';
import { Guests, Keepers, readMaintenanceFacts } from '../../services/ecs/client.ts';
import { applicationOf, type Guest } from '../../services/ecs/contract.ts';
import type { MaintenanceFacts } from '../../services/ecs/core/maintenance.ts';
import type { Candidate, PlacementRequest } from '../../services/ecs/core/placement.ts';
import { descriptorOf, KEEPER_ROLE, OVERHEAD_MIB, routesOf } from '../../services/ecs/core/service.ts';
import type { KeeperStatus } from '../../services/ecs/keeper-contract.ts';
import { findApplication, removeFromNode } from '../keepers/dayu-service.ts';
import type { Holder } from '../run-lock.ts';
import type { EcsServices } from './services.ts';

export interface GuestObservation extends MaintenanceFacts {
  /** Nodes on which Dayu runs the guest's service. */
  placed: string[];
  /** Status of the keeper on the guest's node, if it answers. */
  status?: KeeperStatus | undefined;
  /** Messages from routers that cannot open a port of the guest. */
  closedPorts: string[];
}

export interface CapacityRequest extends Pick<PlacementRequest, 'count' | 'cpu' | 'memoryMiB'> {
  /** The existing guest that is being placed again, if any. The resources that it holds on its node count as free. */
  machine?: Guest | undefined;
}

export function createNodeActivities(services: EcsServices) {
  const { nuwa, pangu, dayuMaster, fuxiMaster } = services;
  return {
    async findMachineRoom({
      count,
      cpu,
      memoryMiB,
      machine: guest,
    }: CapacityRequest): Promise<{ nodes: Candidate[]; siblings: PlacementRequest['siblings'] }> {
      const [{ nodes }, all] = await Promise.all([fuxiMaster.nodes({}), guest?.group ? new Guests(nuwa).list() : []]);
      const currentUsage = guest && { counts: { [KEEPER_ROLE]: 1 }, cpu: guest.cpu, memoryMiB: guest.memoryMiB + OVERHEAD_MIB };
      // Requesting far more instances than needed reveals how many fit on each node (its `room`).
      const { nodes: room } = await fuxiMaster.placeServices({
        roles: [{ name: KEEPER_ROLE, count: count * nodes.length, cpu, memoryMiB: memoryMiB + OVERHEAD_MIB, onePerNode: count === 1 }],
        present: currentUsage && guest.node ? { [guest.node]: currentUsage } : {},
      });
      const siblings = all.filter(({ id, group }) => id !== guest?.id && group === guest?.group);
      return {
        nodes: nodes.map(({ id, rack, services, problem }) => ({
          ...{ id, rack, problem },
          ...{ room: room[id]?.[KEEPER_ROLE] ?? 0, usedMiB: services?.memoryMiB ?? 0 },
        })),
        siblings: siblings.flatMap(({ node }) => nodes.filter(({ id }) => id === node).map(({ id, rack }) => ({ node: id, rack }))),
      };
    },

    async lookAtMachine(guest: Guest): Promise<GuestObservation> {
      const [maintenanceFactsOf, application, status] = await Promise.all([
        readMaintenanceFacts(services),
        findApplication(services, applicationOf(guest.name)),
        new Keepers(services).status(guest),
      ]);
      return {
        ...maintenanceFactsOf(guest),
        placed: application?.placements.map(({ node }) => node) ?? [],
        status,
        closedPorts: (application?.closedPorts ?? []).map(
          ({ host, port, reason }) => `the router on ${host} cannot open port ${port} (${reason})`,
        ),
      };
    },

    /** Registers a Dayu release for the guest's current size, and opens its router ports. @returns the version of the release */
    async registerMachine(guest: Guest): Promise<string> {
      const descriptor = descriptorOf(guest);
      if (!(await findApplication(services, descriptor.name))?.releases.some(({ version }) => version === descriptor.version)) {
        const packed = await packDescriptor(descriptor);
        await uploadPackage(pangu, packed);
        await dayuMaster.registerRelease({ descriptor, digest: packed.digest, bytes: packed.bytes });
      }
      await new Routes(nuwa).setPorts(descriptor.name, routesOf(guest));
      return descriptor.version;
    },

    releaseMachineNode: ({ name, node, holder }: { name: string; node: string; holder: Holder }): Promise<void> =>
      removeFromNode(services, applicationOf(name), node, holder),
  };
}
