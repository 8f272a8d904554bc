/** Schemas for long-running work that a role does in steps for a workflow. base/stepped-state.ts describes the fields. */
import { z } from 'zod';

export const workStepSchema = z.object({
  objects: z.int(),
  bytes: z.int(),
  cursor: z.string().optional(),
  done: z.boolean(),
  message: z.string().default(''),
  obstacle: z.string().optional(),
});

export const carriedSchema = z.object({
  startedAtMs: z.number(),
  objects: z.int(),
  bytes: z.int(),
  paused: z.boolean(),
  cursor: z.string().optional(),
});
