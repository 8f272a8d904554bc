/** Starts a guest as a VM: an unprivileged QEMU process in the guest's sandbox. If the keeper is root, QEMU runs as its own user. */
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { memoryOfProcess, statFields } from '../../base/process.ts';
import { cloudInitFilesOf } from '../core/first-boot.ts';
import { diskNodeOf, nbdNodeOf, QEMU, qemuArguments } from '../core/qemu-arguments.ts';
import type { GuestEnd, GuestStartOptions, RunningGuest } from './guest.ts';
import { BRIDGE } from './network.ts';
import { Qmp } from './qmp.ts';
import { childOf, type Sandbox, whileAlive } from './sandbox.ts';

export interface Vm extends RunningGuest {
  readonly qmp: Qmp;
  /** The socket of its VNC server. */
  readonly screen: string;
}

/** The directory in the sandbox where QEMU may create sockets. */
export const QEMU_DIRECTORY = 'qemu';
const TICKS_PER_SECOND = 100;

/** Shell script that gives a user the two devices that QEMU needs, only inside the sandbox. */
const GRANT_DEVICES_SCRIPT = `mkdir "$1"; mount -t tmpfs tmpfs "$1"
for device in /dev/net/tun /dev/kvm; do
  [ -e $device ] || continue
  own=$1/\${device##*/}; cp -R $device "$own"; chown "$2" "$own"; mount --bind "$own" $device
done`;

/** Runs in the guest. growpart exits with 1 if there is nothing to do. */
const GROW_ROOT_SCRIPT = `set -e
device=$(findmnt -nvo SOURCE /)
number=/sys/class/block/\${device##*/}/partition
[ ! -e $number ] || growpart /dev/vda $(cat $number) || [ $? = 1 ]
case $(findmnt -no FSTYPE /) in xfs) xfs_growfs / ;; btrfs) btrfs filesystem resize max / ;; *) resize2fs $device ;; esac`;

/** Starts QEMU, with the guest paused until QEMU gets `cont`. */
export async function startVm(
  { machine: record, keys, boot, sandbox, show, serveDisk }: GuestStartOptions,
  isMigrationTarget: boolean,
): Promise<Vm> {
  let diskBytes = boot.diskBytes;
  const paths = {
    disk: await serveDisk(() => diskBytes),
    control: sandbox.at('control'),
    screen: sandbox.at(`${QEMU_DIRECTORY}/screen`),
    seed: sandbox.at('seed'),
  };
  for (const directory of [paths.seed, sandbox.at(QEMU_DIRECTORY)]) {
    await mkdir(directory);
    await sandbox.share(directory, directory === paths.seed ? 0o750 : 0o770);
  }
  for (const [name, text] of Object.entries(cloudInitFilesOf(record, keys))) {
    await writeFile(`${paths.seed}/${name}`, text);
    await sandbox.share(`${paths.seed}/${name}`, 0o640);
  }
  await sandbox.run(['ip', '-batch', '-'], `tuntap add vm mode tap user ${sandbox.user ?? 0}\nlink set vm master ${BRIDGE} up\n`);

  const connected = once(await sandbox.listen('control'), 'connection') as Promise<[Socket]>;
  const qemu = sandbox.start([...(await dropPrivileges(sandbox)), QEMU, ...qemuArguments(boot, paths, isMigrationTarget)]);
  show(qemu.process.stdout);
  const qmp = new Qmp((await whileAlive(qemu, 'QEMU could not be started', connected))[0]);
  await qmp.call('qmp_capabilities').catch(() => whileAlive(qemu, 'QEMU could not be started', new Promise(() => {})));
  const pid = await childOf(qemu.process.pid!);

  let end: GuestEnd | undefined;
  qmp.events.once(
    'SHUTDOWN',
    ({ reason }) => (end = ({ 'guest-shutdown': 'poweroff', 'guest-reset': 'reboot' } as const)[reason as string]),
  );
  return {
    qmp,
    screen: paths.screen,
    ended: qemu.ended.then(() => end ?? qemu.failure('QEMU has ended')),
    keyboard: qemu.process.stdin,
    pressPowerButton: async () => void (await qmp.call('system_powerdown')),
    async growDisk(bytes, login) {
      const before = diskBytes;
      if (bytes > before) {
        diskBytes = bytes;
        await qmp.call('blockdev-add', nbdNodeOf(paths.disk, bytes));
        await qmp.call('blockdev-reopen', { options: [diskNodeOf(bytes)] });
        await qmp.call('block_resize', { 'node-name': 'disk', size: bytes });
        await qmp.call('blockdev-del', { 'node-name': nbdNodeOf(paths.disk, before)['node-name'] });
      }
      await login.run(GROW_ROOT_SCRIPT);
    },
    async use() {
      const [userTicks, systemTicks] = statFields(await readFile(`/proc/${pid}/stat`, 'utf8')).slice(11, 13);
      return { cpuSeconds: (Number(userTicks) + Number(systemTicks)) / TICKS_PER_SECOND, memoryBytes: (await memoryOfProcess(pid)) * 1024 };
    },
  };
}

/** @returns a command prefix that drops all privileges */
async function dropPrivileges(sandbox: Sandbox): Promise<string[]> {
  const { user } = sandbox;
  const drop = ['setpriv', '--no-new-privs', '--inh-caps=-all', '--bounding-set=-all'];
  if (user === undefined) return drop;
  await sandbox.run(['sh', '-ec', GRANT_DEVICES_SCRIPT, 'sh', sandbox.at('devices'), String(user)]);
  return [...drop, `--reuid=${user}`, `--regid=${user}`, '--clear-groups'];
}
