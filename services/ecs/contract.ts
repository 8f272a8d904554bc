/**
 * ECS runs *guests*: VMs and system containers, with their disks in Pangu. Stored fields, error codes and activity names say `machine`.
 * - A guest's *record* in Nuwa holds its desired state.
 * - Its *keeper* is a process that Dayu runs on the guest's node. It serves the disk and the network, and runs the VM or container.
 * - An *image* is a disk from which new guests are cloned.
 */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { resourceName } from '../keepers/contract.ts';

export const ECS_CODES = [
  'InvalidMachine', // the workflow's input has errors
  'UnknownMachine',
  'UnknownImage',
  'UnknownSnapshot',
  'MachineExists',
  'ImageExists',
  'SnapshotExists',
  'BadImage',
  'MachineBusy', // another workflow is changing the guest
  'NoRoom', // no node has enough capacity, or no port is free
  'QuotaExceeded',
  'ProgramMissing', // a program, a device or a permission is missing
  'NotPossible', // not in the guest's current state
  'GuestFailed', // the guest failed to start or to migrate
] as const;

export class EcsError extends FeitianError<(typeof ECS_CODES)[number]> {
  static readonly codes = ECS_CODES;
}

/** The root of ECS's data in Nuwa. It is below `/dayu`, which ZooKeeper clients can't reach. */
const ECS_PATH = '/dayu/ecs';
/** Directory of the guests' records, by name. */
export const GUEST_RECORDS_PATH = `${ECS_PATH}/machines`;
/** All quotas. Every change that takes quota, an address or a port also writes this Nuwa node, which serializes such changes. */
export const QUOTAS_PATH = `${ECS_PATH}/quotas`;
/** Maps each bridge address to the host that owns it. A bridge links a host to the guests' network. */
export const BRIDGES_PATH = `${ECS_PATH}/bridges`;
export const keysPath = (id: string): string => `${ECS_PATH}/keys/${id}`;
export const lockPath = (name: string): string => `${ECS_PATH}/locks/${name}`;

/** Directories in Pangu. Disks, snapshots and images are random-access files with the raw bytes of a disk. */
export const IMAGES_DIRECTORY = '/.ecs/images';
export const imagePath = (image: string): string => `${IMAGES_DIRECTORY}/${image}`;
export const DISKS_DIRECTORY = '/.ecs/machines';
export const directoryOf = ({ name, id }: GuestRef): string => `${DISKS_DIRECTORY}/${name}.${id}`;
export const diskPath = (guest: GuestRef): string => `${directoryOf(guest)}/disk`;
export const snapshotPath = (guest: GuestRef, snapshot: string): string => `${directoryOf(guest)}/snapshots/${snapshot}`;

/** Name of a guest's Dayu service. */
export const applicationOf = (name: string): string => `ecs-${name}`;

export const MIB = 1024 ** 2;
export const GIB = 1024 * MIB;
/** Disks share chunks with their snapshots, copy-on-write. Large chunks make a first write copy more; small ones make snapshots slower. */
export const DISK_CHUNK_BYTES = 16 * MIB;
export const DISK_BYTES_MAX = 1024 * GIB;

/** Source in a firewall rule: all clients of the router. */
export const OUTSIDE = 'outside';
/** Source in a firewall rule: all programs on hosts with a bridge, such as jobs and services. */
export const NODES = 'nodes';
export const SSH_PORT = 22;

export const guestName = resourceName().refine((name) => name !== OUTSIDE && name !== NODES, 'is reserved for rules');
/** Name of an image or a snapshot. */
export const diskName = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,59}$/, 'must be 1 to 60 lower-case letters, digits, ".", "_" and "-", and begin with a letter or digit');

export const KINDS = ['vm', 'container'] as const;
export type Kind = (typeof KINDS)[number];
/** The ways to run a guest, in order of preference. `emulation` is QEMU without KVM. */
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

export const guestSchema = z.object({
  name: z.string(),
  id: z.string(),
  /** Incremented by each change. */
  revision: z.int(),
  /** The name shared by guests that were created together. */
  group: z.string().optional(),
  quotaGroup: z.string(),
  user: z.string(),
  /** The image or guest that this guest was cloned from. */
  origin: z.string(),
  engine: z.enum(ENGINES),
  ...sizeFields,
  /** Public ssh keys that may log in as root. The first boot installs them. */
  keys: z.array(z.string()),
  /** The guest's IPv4 address, as seen by itself, by other guests and by the nodes. */
  address: z.string(),
  /** Inbound rules: open TCP ports. `from` lists guests, groups and `NODES`. With `routerPort`, all clients of the router may connect. */
  ports: z.array(z.object({ port: portNumber, from: z.array(z.string()), routerPort: portNumber.optional() })),
  /** Outbound rules: addresses that the guest may reach although they are blocked by default. `network` is an IPv4 address or a CIDR range. */
  reaches: z.array(z.object({ network: z.string(), port: portNumber })),
  /** Absent once the guest is created. While it is `creating` or `removing`, its disk may not exist. */
  phase: z.enum(['creating', 'removing']).optional(),
  wanted: z.enum(['running', 'stopped']),
  /** The node on which the guest's keeper should run. */
  node: z.string().optional(),
  /** Fencing token of the keeper that may write the disk. A keeper stores its token here before it opens the disk. */
  owner: z.string().optional(),
  /** Target node of a live migration in progress. */
  moveTo: z.string().optional(),
  /** Why the last automatic failover or migration failed. */
  stuck: z.string().optional(),
  snapshots: z.array(z.object({ name: z.string(), bytes: z.int(), atMs: z.number() })),
  createdAtMs: z.number(),
});
export type Guest = z.output<typeof guestSchema>;
export type GuestRef = Pick<Guest, 'name' | 'id'>;

/** Limits on the total resources of a quota group's guests (`machines` is their number), running or not. Snapshots count as disks. */
export const quotaSchema = z.strictObject({
  machines: z.int().min(0).optional(),
  cpu: z.number().min(0).optional(),
  memoryMiB: z.int().min(0).optional(),
  diskBytes: z.int().min(0).optional(),
});
export type Quota = z.output<typeof quotaSchema>;
export type Quotas = Record<string, Quota>;
