/** Input documents and results of the ECS workflows. The field `machine` is the name of a guest (a VM or a container). */
import { z } from 'zod';
import { groupNameSchema } from '../fuxi/groups-contract.ts';
import { diskName, guestName, KINDS, NODES, OUTSIDE, portNumber, sizeFields } from './contract.ts';
import { contains, GUEST_NETWORK, isNetwork } from './core/addresses.ts';

const common = { machine: guestName, user: z.string().min(1).max(100).default('default') };
const size = z.object(sizeFields).partial().shape;
export const COUNT_MAX = 50;

/** One line of a `.pub` file. */
export const publicKey = z
  .string()
  .max(4_000)
  .regex(
    /^(ssh|ecdsa|sk)-[\w@.-]+ AAAA[A-Za-z0-9+/]+=*( [^\p{Cc}\u2028\u2029]*)?$/u,
    'must be a public ssh key, such as "ssh-ed25519 AAAA…"',
  );

/** With `from`, omitted fields default to those of the source guest. Its firewall rules are not copied. */
export const createSchema = z
  .strictObject({
    ...common,
    ...size,
    image: diskName.optional(),
    from: z.strictObject({ machine: guestName, snapshot: diskName.optional() }).optional(),
    /** @default the best kind that a node can run */
    kind: z.enum(KINDS).optional(),
    keys: z.array(publicKey).max(20).default([]),
    /** Creates a group of this many guests, named `<machine>-1` and so on. */
    count: z.int().min(1, `must be 1 to ${COUNT_MAX}`).max(COUNT_MAX, `must be 1 to ${COUNT_MAX}`).optional(),
    quotaGroup: groupNameSchema.optional(),
  })
  .refine(({ image, from }) => (image === undefined) !== (from === undefined), {
    path: ['image'],
    message: 'or "from" is needed, not both',
  })
  .refine(({ machine, count }) => count === undefined || machine.length <= 27, {
    path: ['machine'],
    message: 'of a group must have at most 27 characters',
  });
export type Create = z.output<typeof createSchema>;

export const namesOf = ({ machine, count }: Pick<Create, 'machine' | 'count'>): string[] =>
  count === undefined ? [machine] : Array.from({ length: count }, (_, i) => `${machine}-${i + 1}`);

export const guestOnlySchema = z.strictObject(common);
/** `force`: cuts the power, so the guest loses what it has not synced. */
export const stopSchema = z.strictObject({ ...common, force: z.boolean().default(false) });
/** `restart`: shut the guest down and boot it on the other node, instead of a live migration. */
export const migrateSchema = z.strictObject({ ...common, to: z.string().min(1).optional(), restart: z.boolean().default(false) });
/** `restart`: allows the restart that a change of CPU or memory needs. */
export const resizeSchema = z.strictObject({ ...common, ...size, restart: z.boolean().default(false) });
/** Without a name, the snapshot is named after its timestamp. */
export const snapshotSchema = z
  .strictObject({ ...common, snapshot: diskName.optional(), remove: z.boolean().default(false) })
  .refine(({ snapshot, remove }) => !remove || snapshot !== undefined, { path: ['remove'], message: 'needs the name of a snapshot' });

/** A firewall rule: either `from` may reach a port of the guest, or the guest may reach a port in the network `to`. */
export const ruleSchema = z
  .strictObject({
    ...common,
    allow: z.boolean(),
    port: portNumber,
    from: z.union([z.literal([OUTSIDE, NODES]), guestName]).optional(),
    to: z
      .string()
      .refine(isNetwork, 'must be an IPv4 address, or a range such as 10.1.0.0/16')
      .refine((to) => !isNetwork(to) || !contains(GUEST_NETWORK, to), 'is in the guest network; name the guest or its group')
      .optional(),
    /** Only with `from: "outside"`. @default a free port */
    routerPort: z.int().min(1_024, 'must be 1024 to 65535').max(65_535, 'must be 1024 to 65535').optional(),
  })
  .refine(({ from, to }) => (from === undefined) !== (to === undefined), { path: ['from'], message: 'or "to" is needed, not both' })
  .refine(({ from, routerPort }) => routerPort === undefined || from === OUTSIDE, {
    path: ['routerPort'],
    message: `is only for "${OUTSIDE}"`,
  });
export type Rule = z.output<typeof ruleSchema>;

/** The result of each workflow. */
export interface GuestResult {
  machine: string;
  summary: string;
  /** The name of a new snapshot. */
  snapshot?: string;
}

/** All workflows of a guest share one id, so that the Web UI lists the guest's history. */
export const guestWorkflowId = (name: string): string => `ecs-${name}`;
/** The maintenance workflow (failover, evacuation, cleanup), which workers start automatically. */
export const MAINTENANCE_WORKFLOW = 'ecsCare';
