/** A database's health problems, each with advice for the user. Derived from its record and the statuses of the instances that answer. */
import { formatBytes } from '../../base/units.ts';
import { applicationOf, type Database } from '../contract.ts';
import type { DatabaseInstance } from '../keeper-contract.ts';
import { LAG_BYTES_MAX, primaryOf } from './goals.ts';
import { refusesWrites } from './postgres-settings.ts';

export interface Finding {
  problem: string;
  advice: string;
  stopsWrites?: boolean;
}

/** `isBusy`: a workflow is changing the database. */
export function findingsOf(database: Database, instances: readonly DatabaseInstance[], isBusy: boolean): Finding[] {
  const { name, state, upgrade } = database;
  if (!isBusy && state === 'creating')
    return [
      { problem: 'its creation was interrupted', advice: `remove it, and begin again: feitian rds remove ${name}`, stopsWrites: true },
    ];
  if (!isBusy && state === 'removing') {
    const advice = `finish it: feitian rds remove ${name}. Afterwards it can be restored from its backups`;
    return [{ problem: 'its removal was interrupted, and its files may be gone', advice, stopsWrites: true }];
  }
  if (!isBusy && (state === 'closed' || upgrade)) {
    const problem = `its ${upgrade ? 'upgrade' : 'removal'} was interrupted, and clients can't use it`;
    return [{ problem, advice: `open it again: feitian rds restart ${name}`, stopsWrites: true }];
  }
  if (state !== 'open' || upgrade) return [];
  const primary = primaryOf(instances);
  return [
    ...(primary ? primaryFindings(database, primary) : [{ ...withoutPrimary(database, instances), stopsWrites: true }]),
    ...database.nodes.flatMap((node) => nodeFindings(database, node, instances, primary)),
  ];
}

function withoutPrimary({ name, nodes }: Database, instances: readonly DatabaseInstance[]): Finding {
  const isLost = nodes.some((node) => !instances.some((each) => each.node === node));
  const problem = `no primary answers${nodes.length > 1 ? '; only the standby that has every confirmed commit can take over' : ''}`;
  const first = isLost ? 'if its nodes are down, bring them back' : `if that lasts, see: feitian rds logs ${name}`;
  const lost =
    'If the disks of its instances are lost, or the cluster was restored from a backup, see "When all instances are lost" in docs/databases.md';
  return { problem, advice: `${first}. ${lost}` };
}

/** A disk's `level` says what its lack of space causes: `readOnly` refuses writes, `closed` connections. `lostSlots` have lost their WAL. */
function primaryFindings(database: Database, { standbys = [], disk, backups, lostSlots = [] }: DatabaseInstance): Finding[] {
  const { name, instances, diskBytes } = database;
  const found: Finding[] = [];
  const logs = `see: feitian rds logs ${name}`;
  if (standbys.length > 0 && !standbys.some(({ isSynchronous }) => isSynchronous))
    found.push({ problem: 'no standby can take over yet', advice: `if that lasts more than some seconds, ${logs}` });
  if (instances > 1 && standbys.length === 0) {
    const effect = instances > 2 ? 'commits wait until one is back' : 'commits are only on the primary, and nobody can take over';
    found.push({ problem: `no standby confirms commits, so ${effect}`, advice: 'bring a standby back', stopsWrites: instances > 2 });
  }
  if (disk && disk.level !== 'ok') {
    const effect = refusesWrites(disk.level) ? `, so it refuses ${disk.level === 'closed' ? 'connections' : 'writes'}` : '';
    const finding =
      disk.usedBytes >= 0.75 * diskBytes
        ? {
            problem: `it uses ${formatBytes(disk.usedBytes)} of its ${formatBytes(diskBytes)}${effect}`,
            advice: `give it more: feitian rds set ${name} --disk ${Math.ceil((2 * diskBytes) / 1024 ** 3)}GiB`,
          }
        : { problem: `the disk of its node has only ${formatBytes(disk.freeBytes)} free${effect}`, advice: 'free space on that node' };
    found.push({ ...finding, stopsWrites: refusesWrites(disk.level) });
  }
  if (backups?.problem) found.push({ problem: `its backups fail: ${backups.problem.message}`, advice: logs });
  if (backups?.check?.problem)
    found.push({ problem: `the trial restore failed: ${backups.check.problem}`, advice: `make a new backup: feitian rds backup ${name}` });
  for (const slot of lostSlots)
    found.push({ problem: `the replication slot ${slot} has lost its log`, advice: 'drop it, and let its client begin again' });
  return found;
}

function nodeFindings(
  { name, nodes }: Database,
  node: string,
  instances: readonly DatabaseInstance[],
  primary: DatabaseInstance | undefined,
): Finding[] {
  const instance = instances.find((each) => each.node === node);
  const logs = `see: feitian rds logs ${name} --node ${node}`;
  if (!instance) {
    const move = primary && nodes.length > 1 ? `; if it is lost for good: feitian rds set ${name} --leave ${node}` : '';
    return [{ problem: `${node} does not answer`, advice: `see: feitian dayu ps ${applicationOf(name)}${move}` }];
  }
  if (instance.problem !== undefined) return [{ problem: `${node}: ${instance.problem}`, advice: logs }];
  if (instance.needsRestart) return [{ problem: `${node} runs with old parameters`, advice: `restart it: feitian rds restart ${name}` }];
  if (!primary || instance === primary) return [];
  if (instance.disk && instance.disk.level !== 'ok' && primary.disk?.level === 'ok')
    return [
      {
        problem: `${node} uses ${formatBytes(instance.disk.usedBytes)}, and has ${formatBytes(instance.disk.freeBytes)} free`,
        advice: 'free space there, or raise --disk',
      },
    ];
  const standby = primary.standbys?.find((each) => each.node === node);
  if (!standby) return [{ problem: `${node} does not follow the primary (${instance.state})`, advice: `if that lasts, ${logs}` }];
  return standby.lagBytes > LAG_BYTES_MAX ? [{ problem: `${node} is ${formatBytes(standby.lagBytes)} of log behind`, advice: logs }] : [];
}
