import type { z } from 'zod';

export type Parsed = { value: unknown; problem?: undefined } | { value?: undefined; problem: Problem };

export interface Problem {
  text: string;
  /** The same problems as `text`, for programs. */
  issues: { path: string; message: string }[];
}

/** Validates a decoded RPC body against its zod schema. Returns the value, or a problem that lists each invalid field. */
export function parseWith(schema: z.ZodType, raw: unknown): Parsed {
  const result = schema.safeParse(raw);
  if (result.success) return { value: result.data };
  const issues = result.error.issues.map(({ path, message }) => ({ path: path.map(String).join('.'), message }));
  return { problem: { issues, text: issues.map(({ path, message }) => (path ? `${path}: ${message}` : message)).join('; ') } };
}
