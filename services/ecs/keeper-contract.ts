/** What the keeper of a machine says and does on request. */
import { z } from 'zod';
import { defineService, idempotentMethod, streamMethod } from '../kuafu/contract.ts';
import { resourceOf } from '../kuafu/resource-contract.ts';
import { applicationOf, EcsError, ENGINES, portNumber } from './contract.ts';

/** One boot of a guest, and the computer that it sees. A live migration keeps both. */
export const bootSchema = z.object({
  id: z.string(),
  atMs: z.number(),
  engine: z.enum(ENGINES),
  /** Of a virtual machine. It can move only to a node with the same one. */
  model: z.string().optional(),
  cpu: z.number(),
  memoryMiB: z.int(),
  diskBytes: z.int(),
  /** Its disk offers trim. A guest that was booted without it must migrate to the same device. */
  trim: z.boolean().optional(),
});
export type Boot = z.output<typeof bootSchema>;

export const keeperStatusSchema = z.object({
  node: z.string(),
  /** Of the record, as far as it is applied. */
  revision: z.int(),
  /** `starting`: until the first login. `arriving`, `leaving`: during a live migration. */
  state: z.enum(['stopped', 'starting', 'running', 'stopping', 'arriving', 'leaving']),
  boot: bootSchema.optional(),
  /** Boots in a row that have failed or crashed. */
  failures: z.int(),
  problem: z.string().optional(),
  /** Set while Pangu fails the requests of the disk. */
  diskWait: z.object({ sinceMs: z.number(), why: z.string() }).optional(),
  /** Set if the guest has last ended without shutting down. */
  wasCutOff: z.boolean().optional(),
  /** The ports of other machines that it can reach, as `name:port`. */
  links: z.array(z.string()),
  /** Why the nodes do not reach it, although a rule lets them. */
  unbridged: z.string().optional(),
  /** Of a guest that is leaving. */
  sentBytes: z.number().optional(),
});
export type KeeperStatus = z.output<typeof keeperStatusSchema>;

export const KEEPER_SERVICE = 'ecs-keeper';
/** The name under which a keeper is registered. */
export const keeperName = (id: string, node: string): string => `${id}.${node}`;

const named = z.object({ machine: z.string() });
const access = (operation: 'read' | 'run' | 'peer') =>
  ({
    operation,
    on: ({ machine }: { machine: string }, cluster: string) => resourceOf('dayu', cluster, applicationOf(machine)),
  }) as const;

/** The bytes of a connection are attachments. `isEnd`: this side sends no more. */
const piece = z.object({ isEnd: z.boolean().optional() });
export type Piece = z.output<typeof piece>;
const connection = { up: piece, down: piece, response: z.object({}) };
/** What did not work inside of the guest. */
const withProblem = z.object({ problem: z.string().optional() });

export const keeperService = defineService(KEEPER_SERVICE, {
  errors: EcsError,
  methods: {
    status: idempotentMethod({ request: named, response: keeperStatusSchema, access: access('read') }),
    /** Ends the guest at once, if the record says that it should not run. */
    cutPower: idempotentMethod({ request: named, access: access('run') }),
    /** Shuts the guest down before its cluster stops. If the keeper still runs 90 s later, it boots again. */
    rest: idempotentMethod({ request: named, access: access('run') }),
    /** Lets the guest sync, and clones the disk to this path in Pangu, unless that exists. Errors: NotPossible, if no guest runs. */
    cloneDisk: idempotentMethod({ request: named.extend({ to: z.string() }), response: withProblem, access: access('run') }),
    /** Gives the disk the size of the record, and grows the root file system. Errors: NotPossible, if no guest runs. */
    growDisk: idempotentMethod({ request: named, response: withProblem, access: access('run') }),
    /** Moves the running guest to the node in `moveTo` of the record. Errors: GuestFailed; it then goes on here. */
    move: idempotentMethod({ request: named, access: access('run') }),
    /** Connects a person to the text console, or to the screen by VNC. */
    attach: streamMethod({ request: named.extend({ to: z.enum(['console', 'screen']) }), ...connection, access: access('run') }),
    /** Connects the machine with the id `from` to a port, if a rule lets it. */
    link: streamMethod({ request: named.extend({ from: z.string(), port: portNumber }), ...connection, access: access('peer') }),
    /** Takes the memory of a guest that moves here. Replies when all is loaded, with the name for `owner` in the record. */
    receive: streamMethod({
      request: named.extend({ boot: bootSchema }),
      ...connection,
      response: z.object({ owner: z.string() }),
      access: access('peer'),
    }),
  },
});

/** What a node can run. */
export interface NodeAbilities {
  /** For each engine that does not work there: what is missing. */
  lacks: Partial<Record<(typeof ENGINES)[number], string>>;
  /** See `Boot`. */
  models: Partial<Record<(typeof ENGINES)[number], string>>;
}
