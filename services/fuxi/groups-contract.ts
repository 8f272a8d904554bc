import { z } from 'zod';

/** Jobs of a quota group that is not set up belong to this one. */
export const DEFAULT_GROUP = 'default';

/** Amounts of resources, by name: `cpu`, `memoryMiB`, or a virtual resource. */
const amounts = z.record(z.string().min(1).max(100), z.number().nonnegative().max(1e12));

export const groupSettingsSchema = z.strictObject({
  /** What the group gets back from others as soon as it needs it. */
  min: amounts.optional(),
  max: amounts.optional(),
  /** The group's part of what no minimum claims, compared with the other groups at its place of the tree. @default 1 */
  weight: z.number().positive().max(1_000).optional(),
  /** Nodes with these labels are reserved for the group. None if it is empty. */
  nodes: z.record(z.string().min(1), z.string()).optional(),
  /** How much one SQL query may read. */
  queryBytesMax: z.number().positive().optional(),
});
export type GroupSettings = z.infer<typeof groupSettingsSchema>;
export type Amounts = NonNullable<GroupSettings['min']>;

const NAME = /^(?!\.{1,2}(\/|$))[A-Za-z0-9_.-]+(\/(?!\.{1,2}(\/|$))[A-Za-z0-9_.-]+)*$/;

/** `research/search` is a part of `research`. */
export const groupNameSchema = z
  .string()
  .max(100)
  .regex(NAME, 'must be letters, digits, "_", "." and "-", with "/" between a group and its part');

/** A document with all groups. */
export const groupsDocumentSchema = z.strictObject({ groups: z.record(groupNameSchema, groupSettingsSchema) });

/** One group, as people see it. */
export const groupStateSchema = z.object({
  name: z.string(),
  settings: groupSettingsSchema,
  /** What its containers use, with those of its parts. */
  used: z.record(z.string(), z.number()),
  /** The largest share of any resource of the cluster that it uses. */
  share: z.number(),
  containers: z.number().int(),
  /** Containers that its jobs want and do not have yet. */
  waiting: z.number().int(),
  /** How long its first request has waited for its next container. */
  waitingMs: z.number().optional(),
});
export type GroupState = z.infer<typeof groupStateSchema>;

/** A TaskMaster of a job. */
export const explanationSchema = z.object({
  taskWorkflowId: z.string(),
  /** Absent if the TaskMaster is a workflow of its own. */
  task: z.string().optional(),
  want: z.number().int(),
  held: z.number().int(),
  /** Set if it waits, as are the fields below. */
  why: z.string().optional(),
  place: z.number().int().optional(),
  /** The TaskMasters that have most containers on the nodes that are large enough. */
  holders: z.array(z.object({ taskWorkflowId: z.string(), containers: z.number().int() })).optional(),
  /** Requests that hold containers on these nodes, and those before it in line: the first 20. Absent if it can never start. */
  before: z.array(z.object({ taskWorkflowId: z.string(), task: z.string().optional() })).optional(),
  beforeCount: z.number().int().optional(),
  /** Set in place of `before` while containers are taken back for it: their programs are killed within this time. */
  takenBackMs: z.number().optional(),
  /** Containers on these nodes now. */
  containers: z.number().int().optional(),
});
export type Explanation = z.infer<typeof explanationSchema>;

export const forecastSchema = z.object({
  /** Containers that the task would get at once. */
  now: z.number().int(),
  /** Containers that others would give back. */
  takenBack: z.number().int(),
  /** Set if it would get less than it wants. */
  why: z.string().optional(),
});
export type Forecast = z.infer<typeof forecastSchema>;
