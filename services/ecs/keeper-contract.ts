/** The RPC interface of a keeper, the process that runs one guest. In requests, `machine` is the guest's name. */
import { z } from 'zod';
import { defineService, idempotentMethod, streamMethod } from '../kuafu/contract.ts';
import { resourceOf } from '../kuafu/resource-contract.ts';
import { internalsOf } from '../zhongkui/owners-contract.ts';
import { applicationOf, EcsError, ENGINES, portNumber } from './contract.ts';

/** One boot of a guest, and its virtual hardware. A live migration preserves both. */
export const bootSchema = z.object({
  id: z.string(),
  atMs: z.number(),
  engine: z.enum(ENGINES),
  /** A VM's QEMU version and processor. The VM can migrate only to a node with the same model. */
  model: z.string().optional(),
  cpu: z.number(),
  memoryMiB: z.int(),
  diskBytes: z.int(),
  /** Whether the disk offers trim. A guest that was booted without trim must get the same device after a migration. */
  trim: z.boolean().optional(),
});
export type Boot = z.output<typeof bootSchema>;

export const keeperStatusSchema = z.object({
  node: z.string(),
  /** The newest revision of the record that the keeper has applied. */
  revision: z.int(),
  /** `starting`: until the first login. `arriving`, `leaving`: during a live migration. */
  state: z.enum(['stopped', 'starting', 'running', 'stopping', 'arriving', 'leaving']),
  boot: bootSchema.optional(),
  /** Boots in a row that have failed or crashed. */
  failures: z.int(),
  problem: z.string().optional(),
  /** Set while Pangu fails the disk's I/O requests. */
  diskWait: z.object({ sinceMs: z.number(), why: z.string() }).optional(),
  /** Set if the guest's last run ended without a clean shutdown. */
  wasCutOff: z.boolean().optional(),
  /** The ports of other guests that this guest can reach, as `name:port`. */
  links: z.array(z.string()),
  /** Why the cluster's hosts cannot reach the guest through their bridge, although a rule allows it. */
  unbridged: z.string().optional(),
  /** Memory sent so far by an outgoing migration. */
  sentBytes: z.number().optional(),
});
export type KeeperStatus = z.output<typeof keeperStatusSchema>;

export const KEEPER_SERVICE = 'ecs-keeper';

const named = z.object({ machine: z.string() });
const access = (operation: 'read' | 'run' | 'peer') =>
  ({ operation, on: ({ machine }: { machine: string }, cluster: string) => resourceOf('dayu', cluster, applicationOf(machine)) }) as const;
/** The steps of workflows are not for a guest's owner: `cloneDisk` writes to any path. */
const STEP = { operation: 'run', on: ({ machine }: { machine: string }, cluster: string) => internalsOf(applicationOf(machine), cluster) };

/** One message of a tunnelled connection; its bytes are the attachment. `isEnd`: this side has finished sending. */
const tunnelMessage = z.object({ isEnd: z.boolean().optional() });
export type TunnelMessage = z.output<typeof tunnelMessage>;
const connection = { up: tunnelMessage, down: tunnelMessage, response: z.object({}) };
/** `problem` describes a step that failed inside the guest. */
const withProblem = z.object({ problem: z.string().optional() });

export const keeperService = defineService(KEEPER_SERVICE, {
  errors: EcsError,
  methods: {
    status: idempotentMethod({ request: named, response: keeperStatusSchema, access: access('read') }),
    /** Kills the guest at once, if the record says that it should be stopped. */
    cutPower: idempotentMethod({ request: named, access: STEP }),
    /** Shuts the guest down before its cluster stops. If the keeper is still running 90 s later, it boots the guest again. */
    rest: idempotentMethod({ request: named, access: STEP }),
    /** Syncs the guest, and clones the disk to this Pangu path unless the path exists. Errors: NotPossible, if the guest is not running. */
    cloneDisk: idempotentMethod({ request: named.extend({ to: z.string() }), response: withProblem, access: STEP }),
    /** Grows the disk to the size in the record, then the root file system. Errors: NotPossible, if the guest is not running. */
    growDisk: idempotentMethod({ request: named, response: withProblem, access: STEP }),
    /** Live-migrates the guest to the record's `moveTo` node. Errors: GuestFailed; the guest then keeps running here. */
    move: idempotentMethod({ request: named, access: STEP }),
    /** Connects a user to the text console, or to the screen by VNC. */
    attach: streamMethod({ request: named.extend({ to: z.enum(['console', 'screen']) }), ...connection, access: access('run') }),
    /** Connects the guest with the id `from` to a port of this guest, if a rule allows it. */
    link: streamMethod({ request: named.extend({ from: z.string(), port: portNumber }), ...connection, access: access('peer') }),
    /** Receives the memory of an incoming migration. Replies once it is loaded, with the fencing token to store as the record's `owner`. */
    receive: streamMethod({
      request: named.extend({ boot: bootSchema }),
      ...connection,
      response: z.object({ owner: z.string() }),
      access: access('peer'),
    }),
  },
});

/** Which engines (ways to run a guest) a node supports. */
export interface NodeCapabilities {
  /** What the node lacks, for each engine that does not work there. */
  lacks: Partial<Record<(typeof ENGINES)[number], string>>;
  /** The VM model that the node offers, by engine; see `Boot`. */
  models: Partial<Record<(typeof ENGINES)[number], string>>;
}
