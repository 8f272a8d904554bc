/** Schemas of quota groups, by which teams share the cluster, and of FuxiMaster's explanations of why a job waits for containers. */
import { z } from 'zod';

/** The quota group of jobs that name none. Its settings also cover the groups without any. */
export const DEFAULT_GROUP = 'default';

/** Amounts of resources, by name: `cpu`, `memoryMiB`, or a virtual resource (any other that an operator defines). */
const amounts = z.record(z.string().min(1).max(100), z.number().nonnegative().max(1e12));

export const groupSettingsSchema = z.strictObject({
  /** Guaranteed resources, which the group reclaims from other groups as soon as it needs them. */
  min: amounts.optional(),
  max: amounts.optional(),
  /** The group's share of the resources that no minimum claims, relative to its sibling groups. @default 1 */
  weight: z.number().positive().max(1_000).optional(),
  /** With `fair`, a job without a container goes before earlier jobs that have one. @default that of the group above, or `fair` */
  order: z.enum(['fair', 'fifo']).optional(),
  /** Nodes with these labels are reserved for the group. An empty object reserves none. */
  nodes: z.record(z.string().min(1), z.string()).optional(),
  /** Maximum number of bytes that one SQL query may read. */
  queryBytesMax: z.number().positive().optional(),
});
export type GroupSettings = z.infer<typeof groupSettingsSchema>;
export type Amounts = NonNullable<GroupSettings['min']>;

const NAME = /^(?!\.{1,2}(\/|$))[A-Za-z0-9_.-]+(\/(?!\.{1,2}(\/|$))[A-Za-z0-9_.-]+)*$/;

/** Names are hierarchical: `research/search` is a subgroup of `research`. */
export const groupNameSchema = z
  .string()
  .max(100)
  .regex(NAME, 'must be letters, digits, "_", "." and "-", with "/" between a group and its part');

export const groupsDocumentSchema = z.strictObject({ groups: z.record(groupNameSchema, groupSettingsSchema) });

/** The settings and current usage of one group, as shown to users. */
export const groupStateSchema = z.object({
  name: z.string(),
  settings: groupSettingsSchema,
  /** Resources in use by the group and its subgroups. */
  used: z.record(z.string(), z.number()),
  /** The dominant share: the largest fraction of any cluster resource that the group uses. */
  share: z.number(),
  containers: z.number().int(),
  /** Containers that its jobs want and do not have yet. */
  waiting: z.number().int(),
  /** How long the group's first request has waited for its next container. */
  waitingMs: z.number().optional(),
});
export type GroupState = z.infer<typeof groupStateSchema>;

/** The slots that one workflow holds of a connection. */
const heldSlotsSchema = z.object({
  connection: z.string(),
  taskWorkflowId: z.string(),
  quotaGroup: z.string(),
  slots: z.int(),
  /** False if only a node's lease holds them, as while a program is being stopped. */
  isGranted: z.boolean(),
});
export type HeldSlots = z.infer<typeof heldSlotsSchema>;

/** Explains the scheduling state of one TaskMaster of a job. */
export const explanationSchema = z.object({
  taskWorkflowId: z.string(),
  /** Absent if the TaskMaster is a separate workflow. */
  task: z.string().optional(),
  want: z.number().int(),
  held: z.number().int(),
  /** Why the TaskMaster's request waits. This and the fields below are set only if it waits. `place` is its position in the queue, from 1. */
  why: z.string().optional(),
  place: z.number().int().optional(),
  /** The TaskMasters with the most containers on the nodes that are large enough. */
  holders: z.array(z.object({ taskWorkflowId: z.string(), containers: z.number().int() })).optional(),
  /** Set instead of all other details if the request waits for slots. */
  slotHolders: z.array(heldSlotsSchema).optional(),
  /** The first 20 of the `beforeCount` requests that hold containers on those nodes or are ahead in the queue. Absent if this one can never start. */
  before: z.array(z.object({ taskWorkflowId: z.string(), task: z.string().optional() })).optional(),
  beforeCount: z.number().int().optional(),
  /** Set instead of `before` while containers are being preempted for this request: their programs are killed within this time. */
  takenBackMs: z.number().optional(),
  /** Number of containers that are currently on the nodes that are large enough. */
  containers: z.number().int().optional(),
});
export type Explanation = z.infer<typeof explanationSchema>;

export const forecastSchema = z.object({
  /** Containers that the task would get at once. */
  now: z.number().int(),
  /** Containers that would be preempted for the task. */
  takenBack: z.number().int(),
  /** The reason, if the task would get fewer containers than it wants. */
  why: z.string().optional(),
});
export type Forecast = z.infer<typeof forecastSchema>;
