/** Activities for the placement of a database: choosing its nodes, observing its instances, and managing the Dayu service of its keepers. */

import { ignoreCodes } from '../../services/base/errors.ts';
import { childrenOf, packDescriptor, parseVolumeSet, Routes, uploadPackage } from '../../services/dayu/client.ts';
import { removedSet, volumeSetsPath } from '../../services/dayu/core/volumes.ts';
import { listLiveNodes } from '../../services/keepers/client.ts';
import { parseTablesLocation, TABLES_LOCATION_PATH } from '../../services/ots/location-contract.ts';
import { Keepers, zookeeperAddresses } from '../../services/rds/client.ts';
import { applicationOf, type Database, RdsError } from '../../services/rds/contract.ts';
import { chooseNodes, type NodeRequest } from '../../services/rds/core/choose-nodes.ts';
import { primaryOf } from '../../services/rds/core/goals.ts';
import { descriptorOf, KEEPER_ROLE, ROUTES } from '../../services/rds/core/service.ts';
import { findApplication, removeFromNode } from '../keepers/dayu-service.ts';
import type { Holder } from '../run-lock.ts';
import type { RdsServices } from './services.ts';

export interface DatabaseObservation {
  /** All nodes of the cluster that are up. */
  up: string[];
  /** `placed`: nodes on which Dayu runs the service. `answering`: nodes whose keeper answers. */
  placed: string[];
  answering: string[];
  primary?: string;
  synchronous?: string;
  /** Postgres version, by node. */
  versions: Record<string, string>;
  /** Nodes that need a restart to apply changed parameters. */
  needRestart: string[];
  /** Notes on `alter system` settings that keepers have reverted. Absent in workflow histories of older versions. */
  revertedSettings?: string[];
  /** Non-empty unlogged tables, as the primary last saw them. */
  unloggedTables?: string[] | undefined;
  /** Set if this database stores the OTS tables. */
  hasOtsTables?: true;
}

export function createNodeActivities(services: RdsServices) {
  const { nuwa, kuafu, pangu, dayuMaster, fuxiMaster, nuwaServers } = services;
  return {
    /** Chooses nodes for missing instances. `before`: each current instance's size. Failures: NoRoom; ProgramMissing if Patroni can't reach Nuwa. */
    async chooseDatabaseNodes({ before, ...wanted }: NodeRequest & { before: { cpu: number; memoryMiB: number } }): Promise<string[]> {
      const { staying, leaving, cpu, memoryMiB } = wanted;
      const { nodes } = await fuxiMaster.nodes({});
      // Requesting one instance per node reveals every node with free capacity.
      const { nodes: withCapacity } = await fuxiMaster.placeServices({
        roles: [{ name: KEEPER_ROLE, count: nodes.length, cpu, memoryMiB, onePerNode: true }],
        present: Object.fromEntries(staying.map((node) => [node, { counts: { [KEEPER_ROLE]: 1 }, ...before }])),
      });
      const grows = cpu > before.cpu || memoryMiB > before.memoryMiB;
      const hasCapacity = (id: string): boolean => id in withCapacity || (staying.includes(id) && !grows);
      const chosen = chooseNodes(
        nodes.map(({ id, rack, services }) => ({ id, rack, hasCapacity: hasCapacity(id), usedMiB: services?.memoryMiB ?? 0 })),
        wanted,
      );
      if (staying.length + leaving.length + chosen.length > 1) await zookeeperAddresses(kuafu, nuwaServers);
      return chosen;
    },

    async lookAtDatabase(database: Database): Promise<DatabaseObservation> {
      const [up, application, instances, otsLocation] = await Promise.all([
        listLiveNodes(nuwa),
        findApplication(services, applicationOf(database.name)),
        new Keepers(services).instances(database),
        nuwa.get(TABLES_LOCATION_PATH).catch(ignoreCodes('NoNode')),
      ]);
      const primary = primaryOf(instances);
      return {
        up,
        placed: application?.placements.map(({ node }) => node) ?? [],
        answering: instances.map(({ node }) => node),
        primary: primary?.node,
        synchronous: primary?.standbys?.find(({ isSynchronous }) => isSynchronous)?.node,
        versions: Object.fromEntries(instances.flatMap(({ node, version }) => (version ? [[node, version]] : []))),
        needRestart: instances.filter(({ needsRestart }) => needsRestart).map(({ node }) => node),
        revertedSettings: instances.flatMap(({ revertedSettings = [] }) => revertedSettings),
        unloggedTables: primary?.build?.inventory.unloggedTables,
        ...(otsLocation && parseTablesLocation(otsLocation.value)?.database === database.name ? { hasOtsTables: true } : {}),
      };
    },

    /** Registers a Dayu release for the database's current size, and opens its router ports. @returns the version of the release */
    async registerDatabase(database: Database): Promise<string> {
      const descriptor = descriptorOf(database);
      const packed = await packDescriptor(descriptor);
      await uploadPackage(pangu, packed);
      // An earlier version of Feitian may have registered this release, which works just as well.
      await dayuMaster.registerRelease({ descriptor, digest: packed.digest, bytes: packed.bytes }).catch(ignoreCodes('VersionExists'));
      await new Routes(nuwa).setPorts(descriptor.name, { [ROUTES.port]: database.port, [ROUTES.readPort]: database.readPort });
      return descriptor.version;
    },

    /** Checks that the routers could open the database's ports. Failures: NoRoom. */
    async checkDatabasePorts({ name }: { name: string }): Promise<void> {
      const [closed] = await new Routes(nuwa).closedPorts(applicationOf(name));
      if (closed)
        throw new RdsError(
          'NoRoom',
          `the router on ${closed.host} cannot open port ${closed.port} (${closed.reason}); choose another --port`,
        );
    },

    /** Removes a node's instance in Dayu, and marks its volumes as removed. Its files are deleted within a minute, or when the node comes back. */
    async releaseDatabaseNode({ name, node, holder }: { name: string; node: string; holder: Holder }): Promise<void> {
      const application = applicationOf(name);
      await removeFromNode(services, application, node, holder);
      for (const { path, value, version } of await childrenOf(nuwa, `${volumeSetsPath(application)}/${KEEPER_ROLE}`)) {
        const volumeSet = parseVolumeSet(value);
        if (volumeSet.node === node) await nuwa.set(path, Buffer.from(JSON.stringify(removedSet(volumeSet))), { version });
      }
    },
  };
}
