/**
 * Runs a system container with systemd-nspawn, in its own user namespace and cgroup.
 *
 * The root file system is mounted from a loop device on an nbdfuse file, so the node needs no `nbd` module. Neither can be resized, so both have the
 * maximum disk size, and only the file system grows. The guest never sees the device.
 */

import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { DISK_BYTES_MAX, EcsError, MIB } from '../contract.ts';
import { gatewayOf, PREFIX_LENGTH } from '../core/addresses.ts';
import { CONTAINER_BOOT_LINE, containerScriptOf, SETUP_FAILED_CODE } from '../core/first-boot.ts';
import { findLayout } from '../images.ts';
import { makeControlGroup } from './control-group.ts';
import type { GuestEnd, GuestStartOptions, RunningGuest } from './guest.ts';
import { BRIDGE } from './network.ts';
import { childOf, startProgram, whileAlive } from './sandbox.ts';

/** systemd shuts down at SIGRTMIN+4, and systemd-nspawn exits with 133 for a reboot. */
const POWER_OFF_SIGNAL = 38;
const REBOOT_CODE = 133;

/** A file system can be this much smaller than its disk, because its last block group has a minimum size. */
const SLACK_BYTES = 8 * MIB;

/**
 * Shell script that mounts the disk, joins the cgroups, and runs the container. It has its own mount namespace, apart from nbdfuse: if nbdfuse were
 * the last process to exit there, it would deadlock on unmounting the file system that it serves.
 * - A loop device that is detached while open disappears with its last user, even after SIGKILL.
 * - Without direct I/O, the node would cache each block twice.
 * - Without `noinit_itable`, the kernel would write zeros over a sixtieth of the disk.
 * - `discard` frees the space of deleted files, since a container may not run fstrim.
 * - An empty /run hides the node's systemd. The sandbox's directory may be below /run, so it is mounted again.
 * - Only systemd-nspawn joins the cgroups. It moves on to a child group, and cgroup v2 delegates controllers only if no process stays behind.
 */
const RUN_SCRIPT = `root=$1 file=$2 offset=$3 grow=$4; shift 4
device=$(losetup --find --show --direct-io=on --offset "$offset" "$file"); exec 9<"$device"; losetup --detach "$device"
if [ -n "$grow" ]; then e2fsck -p "$device" >&2 || [ $? -lt 4 ]; resize2fs -f "$device" "$grow" >&2; fi
mount -t ext4 -o nodev,noinit_itable,discard "$device" "$root"; exec 9<&-
sandbox=$(dirname "$root"); cd "$sandbox"; mount -t tmpfs tmpfs /run; mkdir -p "$sandbox"; mount --no-canonicalize --rbind . "$sandbox"; cd /
code=0; (while [ "$1" != -- ]; do echo 0 >"$1/cgroup.procs" || exit; shift; done; shift; exec "$@") || code=$?
sync -f "$root"; exit $code`;
/** Online resize. The kernel allows it only with the capability CAP_SYS_RESOURCE. */
const GROW_MOUNTED = 'resize2fs "$(findmnt -no SOURCE "$1")" "$2"';

export async function startContainer({
  machine: record,
  keys,
  boot,
  sandbox,
  disk,
  show,
  serveDisk,
}: GuestStartOptions): Promise<RunningGuest> {
  const [root, file, script] = [sandbox.at('root'), sandbox.at('device'), sandbox.at('first-boot')];
  const [layout, group, socket] = await Promise.all([
    findLayout((position, length) => disk.read(position, length), boot.diskBytes),
    makeControlGroup(sandbox, boot),
    serveDisk(() => DISK_BYTES_MAX),
    mkdir(root),
    writeFile(file, ''),
    writeFile(script, containerScriptOf(record, keys), { mode: 0o600 }),
  ]);
  if (!layout.root) throw new EcsError('BadImage', 'its disk has no root file system of ext4');
  const { offset, bytes } = layout.root;
  const isSmaller = offset + bytes < boot.diskBytes - SLACK_BYTES;
  const sizeOn = (diskBytes: number): string => `${Math.floor((diskBytes - offset) / 1024)}K`;

  // nbdfuse prints its pid once the file is mounted.
  const fuse = sandbox.start(['sh', '-c', '{ nbdfuse -P /dev/fd/3 "$1" --unix "$2" 3>&1 >&2; } | cat', 'sh', file, socket]);
  await whileAlive(fuse, 'nbdfuse has failed', once(fuse.process.stdout, 'data'));

  const nspawn = sandbox.start([
    ...[
      'unshare',
      '--mount',
      'sh',
      '-ec',
      RUN_SCRIPT,
      'sh',
      root,
      file,
      String(offset),
      isSmaller ? sizeOn(boot.diskBytes) : '',
      ...group.directories,
      '--',
    ],
    ...['systemd-nspawn', '--quiet', `--directory=${root}`, `--machine=${record.id}`, `--hostname=${record.name}`],
    ...['--register=no', '--keep-unit', '--settings=no', '--link-journal=no', '--resolv-conf=off', '--timezone=off'],
    ...['--private-users=pick', '--private-users-ownership=map', `--network-bridge=${BRIDGE}`, '--console=interactive'],
    ...['--setenv=TERM=vt220', `--load-credential=first-boot:${script}`, '/bin/sh', '/run/host/credentials/first-boot'],
  ]);
  show(nspawn.process.stdout);
  await whileAlive(nspawn, 'the container could not be started', untilPrinted(nspawn.process.stdout, CONTAINER_BOOT_LINE));
  const supervisor = await childOf(await childOf(nspawn.process.pid!));
  const init = await initOf(supervisor);
  await setAddress(init, record.address);

  const endOf = (code: number | null): GuestEnd => {
    if (code === 0) return 'poweroff';
    if (code === SETUP_FAILED_CODE)
      return new EcsError('GuestFailed', 'its name and keys could not be written; if its disk is full, give it a larger --disk');
    return code === REBOOT_CODE ? 'reboot' : nspawn.failure('the container has ended');
  };
  return {
    ended: Promise.race([nspawn.ended.then(endOf), fuse.ended.then(() => fuse.failure('nbdfuse has ended'))]),
    keyboard: nspawn.process.stdin,
    pressPowerButton: async () => void process.kill(init, POWER_OFF_SIGNAL),
    growDisk: (diskBytes) => sandbox.run(['sh', '-c', GROW_MOUNTED, 'sh', root, sizeOn(diskBytes)], '', supervisor),
    use: group.use,
  };
}

function untilPrinted(output: NodeJS.ReadableStream, line: string): Promise<void> {
  return new Promise((resolve) => {
    let printed = '';
    const onData = (chunk: Buffer): void => {
      printed = printed.slice(-line.length) + chunk;
      if (!printed.includes(line)) return;
      output.off('data', onData);
      resolve();
    };
    output.on('data', onData);
  });
}

/** Finds the container's init process among the children of systemd-nspawn, which briefly has another child. */
async function initOf(supervisor: number): Promise<number> {
  const children = (await readFile(`/proc/${supervisor}/task/${supervisor}/children`, 'utf8')).trim().split(' ');
  for (const pid of children) if (/^NSpid:.*\t1$/m.test(await readFile(`/proc/${pid}/status`, 'utf8').catch(() => ''))) return Number(pid);
  throw new EcsError('GuestFailed', 'the container has ended at once');
}

/** Configures the container's network with the node's `ip` program, because the image may have none. */
async function setAddress(init: number, address: string): Promise<void> {
  const ip = startProgram(['nsenter', `--target=${init}`, '--net', 'ip', '-batch', '-']);
  ip.process.stdin.end(
    `address add ${address}/${PREFIX_LENGTH} dev host0\nlink set host0 up\nroute add default via ${gatewayOf(address)}\n`,
  );
  if ((await ip.ended) !== 0) throw ip.failure('the container got no address');
}
