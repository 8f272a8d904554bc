import { Command } from 'commander';
import { childrenOf, parseVolumeSet } from '../../../services/dayu/agent/volume-sets.ts';
import { type VolumeSet, volumeSetsPath } from '../../../services/dayu/core/volumes.ts';
import { removeVolumeSet } from '../../../services/dayu/remove-volume-set.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { type ClusterConnection, onCluster, usePangu } from '../../connect/cluster.ts';
import { instancesOf } from '../../connect/dayu.ts';
import { teamsOf } from '../../connect/ownership.ts';
import { UsageError } from '../../terminal/action.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatTime } from '../../terminal/units.ts';
import { verb } from '../shared/verb.ts';
import { instanceName } from './instance-logs.ts';

/** `feitian dayu volumes …`: persistent directories of service instances. A volume lives on one node; its `copies` are backups in Pangu. */
export function registerVolumeVerbs(dayu: Command): void {
  const volumes = dayu.command('volumes').description('directories that the instances of services keep');

  const list = verb(
    new Command(),
    'ls <application>',
    'list the volumes of a service, with their node, size and last copy; `ls` can be left out',
    'feitian dayu volumes hello',
  ).run(
    onCluster,
    async ({ nuwa }, application: string) =>
      (await volumesOf(nuwa, application)).map(({ path: _path, version: _version, ...volume }) => volume),
    (volumeSets, application) => (volumeSets.length > 0 ? volumeTable(volumeSets) : `${application} has no volumes`),
  );
  volumes.addCommand(list.copyInheritedSettings(volumes), { isDefault: true });

  verb(
    volumes,
    'remove <application> <volumes...>',
    'delete volumes that no instance uses, with their copies',
    'feitian dayu volumes remove hello web/2',
  ).run(
    onCluster,
    async (connection, application: string, ids: string[]) => {
      await removeVolumes(connection, application, ids);
      return ids;
    },
    (ids) => `removed ${ids.join(', ')}`,
  );
}

async function removeVolumes(connection: ClusterConnection, application: string, ids: readonly string[]): Promise<void> {
  const volumeSets = await volumesOf(connection.nuwa, application);
  const chosen = ids.map((id) => find(volumeSets, id, application));
  const { instances, silent } = await instancesOf(connection, application);
  for (const { id, node, instance } of chosen) {
    const isUsed = instances.some((each) => each.node === node && instanceName(each) === instance);
    if (isUsed) throw new Error(`${id} is used by ${instance} on ${node}; to stop the service: feitian dayu remove ${application}`);
    if (silent.some((each) => each.startsWith(`${node} `))) throw new Error(`${node} does not say whether it uses ${id}; try again`);
  }
  for (const { id, version } of chosen) {
    const request = { application, id, version };
    if (connection.team) await teamsOf(connection).removeVolumeSet(request);
    else await usePangu(connection, (pangu) => removeVolumeSet({ ...connection, pangu }, request));
  }
}

function find(volumeSets: readonly StoredVolumeSet[], id: string, application: string): StoredVolumeSet {
  const found = volumeSets.find((each) => each.id === id);
  if (found) return found;
  const there = volumeSets.length > 0 ? `its volumes are ${volumeSets.map((each) => each.id).join(', ')}` : 'it has none';
  throw new UsageError(`${application} has no volume ${id}; ${there}`);
}

/** The volumes that one instance uses together. The `id` is the role and a number, such as `web/1`. */
interface StoredVolumeSet extends VolumeSet {
  id: string;
  /** Path of the set's record in Nuwa. */
  path: string;
  version: number;
}

/** Lists the application's volume sets, except removed ones. */
async function volumesOf(nuwa: NuwaClient, application: string): Promise<StoredVolumeSet[]> {
  const roles = await childrenOf(nuwa, volumeSetsPath(application));
  const records = await Promise.all(roles.map(({ path }) => childrenOf(nuwa, path)));
  return records.flat().flatMap(({ path, value, version }) => {
    const set = parseVolumeSet(value);
    return set.node === undefined ? [] : [{ ...set, id: path.split('/').slice(-2).join('/'), path, version }];
  });
}

function volumeTable(volumeSets: readonly Omit<StoredVolumeSet, 'path' | 'version'>[]): string {
  const columns = ['volume', 'name', 'node', 'used by', right('size'), right('files'), 'last copy'] as const;
  const rows = volumeSets.flatMap(({ id, node = '', instance, inUse, copies, problems = {} }) => {
    const names = [...new Set([...Object.keys(copies), ...Object.keys(problems)])];
    const common = [node, inUse ? instance : '(nobody)'];
    if (names.length === 0) return [[id, '', ...common, '', '', '(none)']];
    return names.map((name) => {
      const copy = copies[name];
      const copyCells = copy ? [formatBytes(copy.bytes), String(copy.files), formatTime(copy.atMs)] : ['', '', '(none yet)'];
      return [id, name, ...common, ...copyCells];
    });
  });
  const problemLines = volumeSets.flatMap(({ id, problems = {} }) =>
    Object.entries(problems).map(([name, problem]) => `${id} ${name} is not copied now: ${sanitizeLine(problem)}`),
  );
  return [renderTable(columns, rows), ...problemLines].join('\n');
}
