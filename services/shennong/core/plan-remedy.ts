/**
 * Plans the remedy (automatic repair) for an alert, and decides whether it is safe without approval: it must lose no data and leave enough capacity.
 * A cluster-wide fault must not make the cluster drain itself, node by node. A `RemedyTarget` is the alert with its node, disk or process.
 */
import type { RemedyPlan, RemedyTarget } from '../remedy-contract.ts';

export interface ClusterHealth {
  /** Nodes that are up. `problem`: why the node gets no new work. */
  nodes: readonly { id: string; problem?: string | undefined; isDrained?: boolean }[];
  /** Disks of the affected node. */
  disks: readonly { path: string; state: string; freeBytes: number; totalBytes: number }[];
  /** Whether a launcher supervises the affected process, and would restart it. */
  isSupervised: boolean;
  /** Set in a cluster of hosts. */
  hasAgents?: boolean | undefined;
  /** The alerts that fire now. */
  firing: readonly RemedyTarget[];
}

const WORKING_SHARE_MIN = 2 / 3;
/** The fraction of the node's other disks that must stay free after they have taken over a slow disk's chunks. */
const FREE_SHARE_MIN = 0.2;

export function planRemedy(target: RemedyTarget, health: ClusterHealth): RemedyPlan {
  switch (target.alert) {
    case 'NodeSick':
      return remedyForSickNode(target.node, health);
    case 'DiskSlow':
      return remedyForSlowDisk(target.node, target.disk, health);
    case 'DiskAlmostFull':
      return { action: { kind: 'cleanLogs', node: target.node }, text: `delete the logs on ${target.node} that are older than a day` };
    case 'ProcessHangs': {
      const { role, pid, host } = target;
      if (health.isSupervised) return { action: { kind: 'restart', pid }, text: `kill ${role} (process ${pid}), so that it starts again` };
      if (health.hasAgents) return noRemedy(`the agent of ${host} has already restarted ${role}, or does not answer`);
      return noRemedy(`no launcher runs ${role}. A unit of "feitian run --systemd" restarts it; otherwise kill process ${pid} on ${host}`);
    }
  }
}

const noRemedy = (text: string): RemedyPlan => ({ action: { kind: 'none' }, text });

function remedyForSickNode(node: string, { nodes, firing }: ClusterHealth): RemedyPlan {
  const affected = nodes.find(({ id }) => id === node);
  if (!affected) return noRemedy(`${node} is not up`);
  if (affected.isDrained) return noRemedy(`${node} is drained already`);
  const isSick = (id: string): boolean => firing.some((each) => each.alert === 'NodeSick' && each.node === id);
  const working = nodes.filter(({ id, problem }) => id !== node && problem === undefined && !isSick(id)).length;
  const risk = working < WORKING_SHARE_MIN * nodes.length ? { risk: `only ${working} of ${nodes.length} nodes would take work` } : {};
  return { action: { kind: 'drainJobs', node }, text: `drain ${node}, until: feitian fuxi undrain ${node}`, ...risk };
}

function remedyForSlowDisk(node: string, path: string, { disks, firing }: ClusterHealth): RemedyPlan {
  const affected = disks.find((disk) => disk.path === path);
  if (affected?.state !== 'healthy') return noRemedy(`the disk ${path} of ${node} takes no chunks any more`);
  const isSlow = (disk: string): boolean => firing.some((each) => each.alert === 'DiskSlow' && each.node === node && each.disk === disk);
  const others = disks.filter((disk) => disk !== affected && disk.state === 'healthy' && !isSlow(disk.path));
  const spareBytes = others.reduce((sum, { freeBytes, totalBytes }) => sum + freeBytes - FREE_SHARE_MIN * totalBytes, 0);
  if (others.length === 0) {
    const text = `move all files of ${node} to other nodes, until: feitian fs undrain ${node}`;
    return { action: { kind: 'drainFiles', node }, text, risk: `${node} has no other disk that works well` };
  }
  const text = `move the chunks of ${path} to the other disks of ${node}, until its chunk server restarts`;
  const risk = spareBytes < affected.totalBytes - affected.freeBytes ? { risk: 'the other disks would be nearly full' } : {};
  return { action: { kind: 'retireDisk', node, path }, text, ...risk };
}
