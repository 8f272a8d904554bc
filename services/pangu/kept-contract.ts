/** What workers report about the data that is only kept, such as past versions of tables. It gives way to live data (infra/kept). */
import { z } from 'zod';

export const KEPT_KINDS = {
  versions: 'past versions of tables',
  replaced: 'replaced outputs',
  outputs: 'kept outputs',
  trials: 'trials',
} as const;
export type KeptKind = keyof typeof KEPT_KINDS;

/** All sizes include replicas. */
export const keptSpaceSchema = z.object({
  /** By `KeptKind`. */
  bytes: z.record(z.string(), z.number()),
  /** More space is about to be free, or would be if the disks filled. So a write waits instead of failing. */
  givesWay: z.boolean(),
  /** The last removal before the data's time was over. */
  evicted: z.object({ bytes: z.number(), atMs: z.number() }).optional(),
});
export type KeptSpace = z.output<typeof keptSpaceSchema>;

export const keptBytesOf = (bytes: KeptSpace['bytes']): number => Object.values(bytes).reduce((sum, each) => sum + each, 0);
