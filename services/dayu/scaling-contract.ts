import { z } from 'zod';

/** Autoscaling rules, and the load reports that the routers write for them. */

export const INSTANCES_MAX = 1_000;

const common = {
  /** Target load per instance, in the unit of `by`. */
  target: z.number().positive(),
  /** With 0, all instances stop when there is no load. */
  min: z.int().min(0).max(INSTANCES_MAX).default(1),
  max: z.int().min(1).max(INSTANCES_MAX),
  /** Scale down only when fewer instances have been enough for this long. */
  calmMs: z.int().min(1_000).max(86_400_000).default(300_000),
};

export const scalingRuleSchema = z
  .discriminatedUnion('by', [
    /** Requests in flight at the routers. */
    z.strictObject({ by: z.literal('requests'), ...common }),
    /** Requests per second at the routers. */
    z.strictObject({ by: z.literal('rate'), ...common }),
    /** CPU time in percent of `resources.cpu`. It cannot be measured without an instance, so `min` is at least 1. */
    z.strictObject({ by: z.literal('cpu'), ...common, min: z.int().min(1).max(INSTANCES_MAX).default(1) }),
    /** Number of Pangu files that wait to be processed. */
    z.strictObject({ by: z.literal('files'), pattern: z.string().startsWith('/', 'must be a path in Pangu, such as /inbox/*'), ...common }),
  ])
  .refine(({ min, max }) => min <= max, { path: ['min'], message: 'must not be more than "max"' });
export type ScalingRule = z.output<typeof scalingRuleSchema>;

export const scalingSchema = z.record(z.string(), scalingRuleSchema);
export type Scaling = z.output<typeof scalingSchema>;

/** The document for `feitian dayu scale`. Null removes the rule of a role. */
export const scalingDocumentSchema = z.strictObject({ application: z.string(), rules: z.record(z.string(), scalingRuleSchema.nullable()) });

/** While services are scaled by their requests, each router has a Nuwa node below this path, with `RouterLoad` as JSON. */
export const LOAD_PATH = '/dayu/load';
/** Requests in flight and per second at one router, by application and role. */
export const routerLoadSchema = z.record(z.string(), z.record(z.string(), z.object({ underWay: z.number(), perSecond: z.number() })));
export type RouterLoad = z.output<typeof routerLoadSchema>;
