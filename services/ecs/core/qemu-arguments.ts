import type { Boot } from '../keeper-contract.ts';
import { GUEST_MAC } from './addresses.ts';

export const QEMU = 'qemu-system-x86_64';

export interface QemuPaths {
  /** Unix sockets of the keeper. */
  disk: string;
  control: string;
  /** A unix socket that QEMU makes. */
  screen: string;
  /** The directory with the files for cloud-init. */
  seed: string;
}

/** Current distributions need x86-64-v2. Newer processors are slower to emulate, and on Intel's the guest would guard against Meltdown. Translated code could take 1 GiB. */
export const acceleratorOf = (engine: Boot['engine']): string[] =>
  engine === 'kvm' ? ['-accel', 'kvm', '-cpu', 'host'] : ['-accel', 'tcg,tb-size=128', '-cpu', 'qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt'];

/** QEMU can't grow an NBD device. So the guest's disk is a `raw` node, below which the keeper puts a new NBD node for each size. */
export const nbdNodeOf = (socket: string, bytes: number) => ({
  driver: 'nbd',
  'node-name': `nbd${bytes}`,
  server: { type: 'unix', path: socket },
});
export const diskNodeOf = (bytes: number) => ({ driver: 'raw', 'node-name': 'disk', file: `nbd${bytes}` });

/** The guest begins paused. A reboot ends QEMU, so that every boot takes the same way. */
export function qemuArguments({ engine, cpu, memoryMiB, diskBytes }: Boot, paths: QemuPaths, isArriving: boolean): string[] {
  const seed = { driver: 'vvfat', 'node-name': 'seed', dir: paths.seed, label: 'cidata', 'read-only': true };
  return [
    ...['-nodefaults', '-no-user-config', '-display', 'none', '-S', '-no-reboot', '-machine', 'pc', '-rtc', 'base=utc'],
    ...['-sandbox', 'on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny'],
    ...[...acceleratorOf(engine), '-smp', String(Math.ceil(cpu)), '-m', String(memoryMiB)],
    ...['-chardev', `socket,id=control,path=${paths.control}`, '-mon', 'chardev=control,mode=control'],
    ...['-chardev', 'stdio,id=console,signal=off', '-serial', 'chardev:console'],
    ...['-device', 'VGA', '-vnc', `unix:${paths.screen}`, '-device', 'virtio-rng-pci'],
    ...[nbdNodeOf(paths.disk, diskBytes), diskNodeOf(diskBytes), seed].flatMap((node) => ['-blockdev', JSON.stringify(node)]),
    ...['-device', 'virtio-blk-pci,drive=disk,bootindex=0,discard=off,write-zeroes=off', '-device', 'virtio-blk-pci,drive=seed'],
    ...['-netdev', 'tap,id=net,ifname=vm,script=no,downscript=no', '-device', `virtio-net-pci,netdev=net,mac=${GUEST_MAC},romfile=`],
    ...(isArriving ? ['-incoming', 'defer'] : []),
  ];
}
