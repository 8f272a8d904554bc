import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { resourceOf, rootResourceOf } from '../kuafu/resource-contract.ts';
import { FUXI_MASTER_SERVICE, FuxiError } from './contract.ts';
import { demandSchema } from './demand-contract.ts';
import { explanationSchema, forecastSchema, groupNameSchema, groupSettingsSchema, groupStateSchema } from './groups-contract.ts';
import type { WaitKind } from './progress-contract.ts';

/** FuxiMaster's RPC service, and the signals that it sends to TaskMasters. */
const resourcesSchema = z.object({
  cpu: z.number().positive(),
  memoryMiB: z.number().positive(),
  virtual: z.record(z.string(), z.number().nonnegative()).default({}),
  slots: z.record(z.string().includes('/'), z.int().positive()).optional(),
});
const containerSchema = z.object({ id: z.string(), node: z.string(), isCompute: z.boolean().optional() });
const grantSchema = z.object({
  epoch: z.string(),
  number: z.number().int(),
  containers: z.array(containerSchema),
  /** The memory of each container, which can differ from the task's latest request. */
  memoryMiB: z.number().optional(),
  /** The TaskMaster that gets the grant: the `task` that it named in its exchange. */
  task: z.string().optional(),
});

/** An exchange: a TaskMaster's message with all containers that it wants and holds. Idempotent, and lets FuxiMaster recover after a crash. */
export const exchangeSchema = z.object({
  taskWorkflowId: z.string(),
  taskRunId: z.string(),
  /** The name of the TaskMaster, if it runs inside a job's workflow, which can have several. */
  task: z.string().optional(),
  /** The names of the job's other TaskMasters that answer the last `resync`. */
  siblings: z.array(z.string()).default([]),
  /** The job's TaskMasters that have ended. Their containers are released first, so that the sender can get them. */
  ended: z.array(z.string()).default([]),
  /** Increases with each exchange of one TaskMaster. FuxiMaster ignores an older one that arrives late. */
  sequence: z.number().int(),
  /** The FuxiMaster epoch that `grantSeen` refers to; empty before the first grant. If it is not the current epoch, no grant counts as seen. */
  epoch: z.string().default(''),
  /** The highest grant number that the TaskMaster has received. Later grants are still in transit and count as held. */
  grantSeen: z.number().int(),
  user: z.string(),
  quotaGroup: z.string(),
  priority: z.number().int(),
  /** When the job was submitted. Among equal priorities, older jobs go first. */
  jobStartedAtMs: z.number().default(0),
  resources: resourcesSchema,
  /** Labels that the nodes must have. */
  labels: z.record(z.string(), z.string()).default({}),
  /** Gang scheduling: the TaskMaster gets all its containers at once, or none. */
  gang: z.boolean().default(false),
  /** Containers wanted in total, including those held. 0 releases all of them. */
  want: z.number().int().nonnegative(),
  holding: z.array(containerSchema),
  /** Whether a grant that this exchange causes is returned in the reply instead of being sent as a signal. */
  grantInReply: z.boolean().default(false),
  /** Nodes that this task must not use. */
  avoid: z.array(z.string()),
  /** The number of instances that prefer a node, by node. */
  prefer: z.record(z.string(), z.number().int()),
});
export type Exchange = z.input<typeof exchangeSchema>;

/** Signal `grant`. For each TaskMaster and `epoch`, numbers start at 1 and increase by one per signal. The epoch changes when FuxiMaster restarts. */
export type GrantSignal = z.output<typeof grantSchema>;

/** Signal `resync`: FuxiMaster has restarted with this epoch, or its state is in doubt. The TaskMaster must send a full exchange. */
export interface ResyncSignal {
  epoch: string;
}

export interface Wait {
  kind: WaitKind;
  why: string;
}

/** Signal `waiting`, to a job. */
export interface WaitingSignal {
  /** From FuxiMaster: why these TaskMasters have no container. */
  waits: (Wait & { taskMaster: string })[];
  /** From the activity `checkAfter`: why the job can't start. */
  after?: Wait;
}

/** Signal `containersLost`: the node of these containers failed, or its Tubo restarted. */
export interface ContainersLostSignal {
  containers: string[];
  reason: string;
}

/**
 * Signal `giveBack`: these containers are preempted. They are released when their batch ends, or immediately with `kill`. Their attempts then run
 * again, which does not count as a failure.
 */
export interface GiveBackSignal {
  containers: string[];
  reason: string;
  kill: boolean;
}

/** The resource name for permissions on a quota group. A permission on a group includes its subgroups. */
export const quotaResource = (quotaGroup: string, cluster: string): string =>
  resourceOf('fuxi', cluster, 'quota', ...quotaGroup.split('/'));

/** Numbers of instances, by role of a service. */
const countsSchema = z.record(z.string(), z.number().int());

export const fuxiMasterService = defineService(FUXI_MASTER_SERVICE, {
  errors: FuxiError,
  methods: {
    exchange: idempotentMethod({
      request: exchangeSchema,
      response: z.object({
        epoch: z.string(),
        held: z.number().int(),
        waiting: z.number().int(),
        grant: grantSchema.optional(),
        /** Set if the present cluster can't grant the request even when it is idle: the explanation. */
        never: z.string().optional(),
      }),
      access: { operation: 'run', on: ({ quotaGroup }, cluster) => quotaResource(quotaGroup, cluster) },
    }),
    nodes: idempotentMethod({
      response: z.object({
        nodes: z.array(
          z.object({
            id: z.string(),
            rack: z.string(),
            cpu: z.number(),
            memoryMiB: z.number(),
            cpuUsed: z.number(),
            memoryMiBUsed: z.number(),
            containers: z.number().int(),
            coreLimits: z.record(z.string(), z.number()).optional(),
            /** A container may use more threads than it has CPUs. */
            lendsCores: z.boolean().optional(),
            /** Resources that services use on the node. */
            services: z.object({ cpu: z.number(), memoryMiB: z.number() }).optional(),
            /** Why the node currently gets no new containers. */
            problem: z.string().optional(),
            isDrained: z.boolean().optional(),
            /** Quota groups for which the node is reserved. Absent if all jobs can use it. */
            reservedFor: z.array(z.string()).optional(),
          }),
        ),
        waiting: z.array(
          z.object({
            taskWorkflowId: z.string(),
            want: z.number(),
            held: z.number(),
            priority: z.number(),
            why: z.string(),
            neverFits: z.boolean().optional(),
          }),
        ),
      }),
      access: { operation: 'read', on: rootResourceOf('fuxi') },
    }),
    /** For scalers: what waits for more hosts, and which nodes are idle. `Unavailable` while FuxiMaster recovers. */
    demand: idempotentMethod({
      response: demandSchema,
      access: { operation: 'read', on: rootResourceOf('fuxi') },
    }),
    /** The total resources held by each workflow (a job or one of its tasks), sorted by CPU, highest first. */
    holders: idempotentMethod({
      response: z.object({
        jobs: z.array(
          z.object({
            workflowId: z.string(),
            group: z.string(),
            containers: z.int(),
            wanted: z.int(),
            cpu: z.number(),
            memoryMiB: z.number(),
          }),
        ),
      }),
      access: { operation: 'read', on: rootResourceOf('fuxi') },
    }),
    /** The quota groups, with what they use and want. */
    groups: idempotentMethod({
      response: z.object({ groups: z.array(groupStateSchema) }),
      access: { operation: 'read', on: rootResourceOf('fuxi') },
    }),
    /** Changes the settings of these groups; `null` removes one. With `replace`, all others are removed. Nothing changes if there are problems. */
    setGroups: idempotentMethod({
      request: z.object({ groups: z.record(groupNameSchema, groupSettingsSchema.nullable()), replace: z.boolean().default(false) }),
      response: z.object({ problems: z.array(z.object({ path: z.string(), message: z.string() })) }),
      access: { operation: 'admin', on: rootResourceOf('fuxi') },
    }),
    /** Drains a node, so that it gets no new work. `reason` is shown to operators; null ends the drain. */
    drain: idempotentMethod({
      request: z.object({ node: z.string().min(1).max(100), reason: z.string().max(500).nullable() }),
      response: z.object({ changed: z.boolean() }),
      access: { operation: 'admin', on: rootResourceOf('fuxi') },
    }),
    /** What the TaskMasters of a job hold, and why they wait. */
    explain: idempotentMethod({
      request: z.object({ workflowId: z.string() }),
      response: z.object({ requests: z.array(explanationSchema) }),
      access: 'identified',
    }),
    /** What tasks would get if they were started now. Nothing is changed. */
    forecast: idempotentMethod({
      request: z.object({
        user: z.string(),
        quotaGroup: z.string(),
        priority: z.number().int(),
        tasks: z
          .array(
            z.object({
              name: z.string(),
              want: z.number().int().positive(),
              resources: resourcesSchema,
              labels: z.record(z.string(), z.string()).default({}),
              gang: z.boolean().default(false),
            }),
          )
          .max(1_000),
      }),
      response: z.object({ tasks: z.array(forecastSchema) }),
      access: { operation: 'read', on: rootResourceOf('fuxi') },
    }),
    /** Chooses nodes for the instances of a service. Their resources count as allocated once the nodes report them. */
    placeServices: idempotentMethod({
      request: z.object({
        roles: z.array(
          z.object({
            name: z.string(),
            count: z.number().int().nonnegative(),
            cpu: z.number().positive(),
            memoryMiB: z.number().positive(),
            onePerNode: z.boolean(),
          }),
        ),
        /** The present instances of the application, by node, and the resources that they take together. */
        present: z.record(z.string(), z.object({ counts: countsSchema, cpu: z.number(), memoryMiB: z.number() })),
        /** Number of failed starts by node. New instances go to the nodes with the fewest. */
        failedStarts: countsSchema.optional(),
      }),
      response: z.object({
        nodes: z.record(z.string(), countsSchema),
        /** Number of instances that fit on no node, by role. */
        missing: countsSchema,
      }),
      access: { operation: 'read', on: rootResourceOf('fuxi') },
    }),
  },
});

/** What limits a node's CPU time, in cores by name, such as its host and its cgroups. Nodes that name the same limit share its cores. */
export type CoreLimits = Record<string, number>;
