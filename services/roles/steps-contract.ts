/**
 * Schemas for long work that a service does in steps, such as emptying a bucket: a step's result, and the progress that a workflow carries across
 * continue-as-new. `cursor` is where the next step resumes, and `obstacle` is why the work has to wait.
 */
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
