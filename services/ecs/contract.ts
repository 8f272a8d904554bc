/**
 * Machines: virtual machines and system containers, with their disks in Pangu.
 *
 * - The *record* of a machine, in Nuwa, says what should be.
 * - Its *keeper* is a process that Dayu runs on the machine's node. It serves the disk and the network, and runs the *guest*.
 * - An *image* is a disk from which new machines are cloned.
 */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';

export const ECS_CODES = [
  'InvalidMachine', // a document has errors
  'UnknownMachine',
  'UnknownImage',
  'UnknownSnapshot',
  'MachineExists',
  'ImageExists',
  'SnapshotExists',
  'BadImage',
  'MachineBusy', // another workflow is changing it
  'NoRoom', // no node has room, or no port is free
  'QuotaExceeded',
  'ProgramMissing', // a program, a device or a right
  'NotPossible', // not in the present state of the machine
  'GuestFailed', // the guest did not start, or did not move
] as const;

export class EcsError extends FeitianError<(typeof ECS_CODES)[number]> {
  static readonly codes = ECS_CODES;
}

/** Below `/dayu`, which ZooKeeper clients can't reach. */
const ECS_PATH = '/dayu/ecs';
/** Records, by name. */
export const MACHINES_PATH = `${ECS_PATH}/machines`;
/** All quotas. Every change that takes quota, an address or a port also writes this node, so that two such changes never overlap. */
export const QUOTAS_PATH = `${ECS_PATH}/quotas`;
/** For each address of a bridge, the host that has it. */
export const BRIDGES_PATH = `${ECS_PATH}/bridges`;
export const keysPath = (id: string): string => `${ECS_PATH}/keys/${id}`;
export const lockPath = (name: string): string => `${ECS_PATH}/locks/${name}`;

/** Directories in Pangu. Disks, snapshots and images are `random` files with the raw bytes of a disk. */
export const IMAGES_DIRECTORY = '/.ecs/images';
export const imagePath = (image: string): string => `${IMAGES_DIRECTORY}/${image}`;
export const DISKS_DIRECTORY = '/.ecs/machines';
export const directoryOf = ({ name, id }: Named): string => `${DISKS_DIRECTORY}/${name}.${id}`;
export const diskPath = (machine: Named): string => `${directoryOf(machine)}/disk`;
export const snapshotPath = (machine: Named, snapshot: string): string => `${directoryOf(machine)}/snapshots/${snapshot}`;

/** The Dayu service of a machine. */
export const applicationOf = (name: string): string => `ecs-${name}`;

export const MIB = 1024 ** 2;
export const GIB = 1024 * MIB;
/** The first write to a shared chunk copies all of it, and a snapshot takes time for each chunk. */
export const DISK_CHUNK_BYTES = 16 * MIB;
export const DISK_BYTES_MAX = 1024 * GIB;

/** In a rule: all clients of the router. */
export const OUTSIDE = 'outside';
/** In a rule: all programs on computers with a bridge, such as jobs and services. */
export const NODES = 'nodes';
export const SSH_PORT = 22;

export const machineName = z
  .string()
  .regex(/^[a-z]([a-z0-9-]{0,28}[a-z0-9])?$/, 'must be 1 to 30 lower-case letters, digits and "-", and begin with a letter')
  .refine((name) => name !== OUTSIDE && name !== NODES, 'is reserved for rules');
/** Of images and snapshots. */
export const diskName = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,59}$/, 'must be 1 to 60 lower-case letters, digits, ".", "_" and "-", and begin with a letter or digit');

export const KINDS = ['vm', 'container'] as const;
export type Kind = (typeof KINDS)[number];
/** How a node runs a guest, the best way first. `emulation` is QEMU without KVM. */
export const ENGINES = ['kvm', 'container', 'emulation'] as const;
export type Engine = (typeof ENGINES)[number];
export const kindOf = (engine: Engine): Kind => (engine === 'container' ? 'container' : 'vm');

export const sizeFields = {
  cpu: z.number().min(0.1, 'must be at least 0.1').max(256, 'must be at most 256'),
  memoryMiB: z.int().min(128, 'must be at least 128 MiB'),
  diskBytes: z.int().min(MIB).max(DISK_BYTES_MAX, 'must be at most 1 TiB').multipleOf(MIB, 'must be whole MiB'),
};
export const SIZE_DEFAULT = { cpu: 1, memoryMiB: 1024, diskBytes: 10 * GIB };

export const portNumber = z.int().min(1, 'must be 1 to 65535').max(65_535, 'must be 1 to 65535');

export const machineSchema = z.object({
  name: z.string(),
  id: z.string(),
  /** Grows with each change. */
  revision: z.int(),
  /** The name that it shares with the machines that were made with it. */
  group: z.string().optional(),
  quotaGroup: z.string(),
  user: z.string(),
  /** The image, or the machine that it is a clone of. */
  origin: z.string(),
  engine: z.enum(ENGINES),
  ...sizeFields,
  /** Public ssh keys that may log in as root. The first boot installs them. */
  keys: z.array(z.string()),
  /** Its IPv4 address, for itself, for other machines and for the nodes. */
  address: z.string(),
  /** TCP ports that others may reach. `from`: machines, groups and `NODES`. With `routerPort`, all clients of the router may. */
  ports: z.array(z.object({ port: portNumber, from: z.array(z.string()), routerPort: portNumber.optional() })),
  /** Closed addresses that it may reach. `network`: an IPv4 address, or a range such as `10.1.0.0/16`. */
  reaches: z.array(z.object({ network: z.string(), port: portNumber })),
  /** Absent once it is made. A machine that is `creating` may have no disk yet, and one that is `removing` no more. */
  phase: z.enum(['creating', 'removing']).optional(),
  wanted: z.enum(['running', 'stopped']),
  /** Where its keeper should run. */
  node: z.string().optional(),
  /** The keeper process that may write the disk. A keeper puts itself here before it opens the disk. */
  owner: z.string().optional(),
  /** The node that it moves to while it runs. */
  moveTo: z.string().optional(),
  /** Why the last attempt to move it by itself has failed. */
  stuck: z.string().optional(),
  snapshots: z.array(z.object({ name: z.string(), bytes: z.int(), atMs: z.number() })),
  createdAtMs: z.number(),
});
export type Machine = z.output<typeof machineSchema>;
export type Named = Pick<Machine, 'name' | 'id'>;

/** What the machines of a quota group may have together, whether they run or not. Snapshots count as disks. */
export const quotaSchema = z.strictObject({
  machines: z.int().min(0).optional(),
  cpu: z.number().min(0).optional(),
  memoryMiB: z.int().min(0).optional(),
  diskBytes: z.int().min(0).optional(),
});
export type Quota = z.output<typeof quotaSchema>;
export type Quotas = Record<string, Quota>;
