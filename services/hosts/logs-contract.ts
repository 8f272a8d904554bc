/** Reads the logs of a host's processes. The agent keeps no state for a reader, so a reader continues after a restart of the agent. */
import { z } from 'zod';
import { defineService, idempotentMethod, KuafuError } from '../kuafu/contract.ts';
import { HOSTS_ADMIN } from './status-contract.ts';

/** By file: the offset of the next line, and the time of the last one. */
const cursorSchema = z.record(z.string(), z.object({ offset: z.int().min(0), atMs: z.number() }));
export type LogCursor = z.infer<typeof cursorSchema>;

const logQuerySchema = z.object({
  /** Roles or processes. Empty for all. */
  names: z.array(z.string()),
  sinceMs: z.number(),
  job: z.string().optional(),
  cursor: cursorSchema,
});
export type LogQuery = z.infer<typeof logQuerySchema>;

const logPageSchema = z.object({
  lines: z.array(z.object({ process: z.string(), atMs: z.number(), text: z.string() })),
  cursor: cursorSchema,
  hasMore: z.boolean(),
  /** The names of all logs of the host. */
  processes: z.array(z.string()),
});
export type LogPage = z.infer<typeof logPageSchema>;

export const hostLogsService = defineService('host-logs', {
  errors: KuafuError,
  methods: { read: idempotentMethod({ request: logQuerySchema, response: logPageSchema, access: HOSTS_ADMIN }) },
});
