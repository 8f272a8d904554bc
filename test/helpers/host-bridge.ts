/** The bridge of hosts with systemd. They outlive the test's process, so a process of its own removes them, also after an interrupt. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { ip } from './test-host.ts';

/** The hierarchies of control groups. Each host has a group in each, with the name of its network namespace. */
export const HIERARCHIES = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified', '/sys/fs/cgroup/systemd'].filter((path) =>
  existsSync(`${path}/cgroup.procs`),
);

/**
 * Waits until its input closes, as it also does when the test dies. Then it kills the hosts that still run, and removes their control groups, the
 * bridge, and the directory with its disks. The arguments are the bridge, the directory, and the hierarchies.
 */
const CLEAN_UP = `bridge=$1 dir=$2; shift 2
read -r files
hosts=$(ls /run/netns | grep "^$bridge-")
for id in $hosts; do
  for _ in $(seq 100); do pids=$(ip netns pids "$id"); [ -n "$pids" ] || break; kill -KILL $pids; done
done
for id in $hosts; do
  for path; do
    for _ in $(seq 60); do [ -e "$path/$id" ] || break; find "$path/$id" -depth -type d -delete || sleep 1; done
  done
  ip link del "$id"; ip netns del "$id"
done
findmnt --raw --noheadings --output TARGET | grep "^$dir/" | xargs -r umount
ip link del "$bridge" && { [ "$files" = keep ] || rm -rf --one-file-system "$dir"; }`;

export interface HostBridge {
  /** The network namespace of host N must be called `NAME-N`. */
  name: string;
  remove(options?: { keepsFiles: boolean }): Promise<void>;
}

/** @param dir has the files of the hosts */
export function createHostBridge(dir: string): HostBridge {
  const name = `fts${process.pid}`;
  ip('link', 'add', name, 'up', 'type', 'bridge');
  const cleaner = spawn('sh', ['-c', CLEAN_UP, 'sh', name, dir, ...HIERARCHIES], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
  return {
    name,
    async remove({ keepsFiles } = { keepsFiles: false }) {
      cleaner.stdin.end(keepsFiles ? 'keep\n' : '');
      const [exitCode] = await once(cleaner, 'exit');
      assert.equal(exitCode, 0, `the removal of ${name} and ${dir}`);
    },
  };
}
