/** The QEMU command line for one boot of a VM. "Nodes" here are QEMU's block nodes. */
import type { Boot } from '../keeper-contract.ts';
import { GUEST_MAC } from './addresses.ts';

export const QEMU = 'qemu-system-x86_64';

export interface QemuPaths {
  /** Unix sockets on which the keeper listens: NBD for the disk, QMP for control. */
  disk: string;
  control: string;
  /** The VNC unix socket, which QEMU creates. */
  screen: string;
  /** The directory with the files for cloud-init. */
  seed: string;
}

/** The emulated CPU. QEMU's named models are slower to emulate, and on the Intel models the guest would enable Meltdown mitigations. */
const X86_64_V2 = 'qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt';
/**
 * RHEL 10 and its rebuilds need x86-64-v3. QEMU emulates it since 7.2; older ones drop the features that they lack. Linux needs `xsaveopt` for XSAVE.
 */
const X86_64_V3 = `${X86_64_V2},+avx,+avx2,+bmi1,+bmi2,+f16c,+fma,+abm,+movbe,+xsave,+xsaveopt`;
/** Suffix of an emulated VM's CPU `model`. A VM without it was booted by an earlier version of Feitian, and keeps x86-64-v2 when it migrates. */
export const V3_MODEL_SUFFIX = ', x86-64-v3';

/** QEMU's accelerator and CPU arguments. `tb-size` limits the cache of translated code, which could otherwise take 1 GiB. */
export function acceleratorOf({ engine, model }: Pick<Boot, 'engine' | 'model'>): string[] {
  if (engine === 'kvm') return ['-accel', 'kvm', '-cpu', 'host'];
  return ['-accel', 'tcg,tb-size=128', '-cpu', model === undefined || model.endsWith(V3_MODEL_SUFFIX) ? X86_64_V3 : X86_64_V2];
}

/** QEMU can't grow an NBD device. So the guest's disk is a `raw` node, below which the keeper puts a new NBD node for each size. */
export const nbdNodeOf = (socket: string, bytes: number) => ({
  driver: 'nbd',
  'node-name': `nbd${bytes}`,
  discard: 'unmap',
  server: { type: 'unix', path: socket },
});
export const diskNodeOf = (bytes: number) => ({ driver: 'raw', 'node-name': 'disk', file: `nbd${bytes}`, discard: 'unmap' });

/** The VM starts paused. A reboot exits QEMU, so that every boot takes the same code path. */
export function qemuArguments(
  { engine, model, cpu, memoryMiB, diskBytes, trim }: Boot,
  paths: QemuPaths,
  isMigrationTarget: boolean,
): string[] {
  const seed = { driver: 'vvfat', 'node-name': 'seed', dir: paths.seed, label: 'cidata', 'read-only': true };
  return [
    ...['-nodefaults', '-no-user-config', '-display', 'none', '-S', '-no-reboot', '-machine', 'pc', '-rtc', 'base=utc'],
    ...['-sandbox', 'on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny'],
    ...[...acceleratorOf({ engine, model }), '-smp', String(Math.ceil(cpu)), '-m', String(memoryMiB)],
    ...['-chardev', `socket,id=control,path=${paths.control}`, '-mon', 'chardev=control,mode=control'],
    ...['-chardev', 'stdio,id=console,signal=off', '-serial', 'chardev:console'],
    ...['-device', 'VGA', '-vnc', `unix:${paths.screen}`, '-device', 'virtio-rng-pci'],
    ...[nbdNodeOf(paths.disk, diskBytes), diskNodeOf(diskBytes), seed].flatMap((node) => ['-blockdev', JSON.stringify(node)]),
    ...[
      '-device',
      `virtio-blk-pci,drive=disk,bootindex=0,discard=${trim ? 'on' : 'off'},write-zeroes=off`,
      '-device',
      'virtio-blk-pci,drive=seed',
    ],
    ...['-netdev', 'tap,id=net,ifname=vm,script=no,downscript=no', '-device', `virtio-net-pci,netdev=net,mac=${GUEST_MAC},romfile=`],
    ...(isMigrationTarget ? ['-incoming', 'defer'] : []),
  ];
}
