/** What a supervisor tells its successor about its processes. Their versions can differ, so fields may only be added. */
import { z } from 'zod';
import type { ProcessSpec } from './process-run.ts';
import type { SupervisedProcess } from './supervised-process.ts';

const signal = z.enum(['SIGTERM', 'SIGINT']);

/** Enough to adopt or end a process after its supervisor was killed. */
export const startedProcessSchema = z.object({
  name: z.string(),
  pid: z.number().int(),
  startTime: z.string(),
  stopSignal: signal,
  /** Processes with lower numbers are stopped first. */
  stopTier: z.number().int(),
  address: z.string().optional(),
  /** Wall-clock time at which the process became ready. */
  readySinceMs: z.number().optional(),
});
export type StartedProcess = z.output<typeof startedProcessSchema>;

/** A running process. `stopTier`: its group in the stop order. `startsBeside`: its replacement starts before it stops. */
export const processSchema = z.object({
  pid: z.int(),
  startTime: z.string(),
  address: z.string().optional(),
  role: z.string(),
  node: z.string().optional(),
  instance: z.string().optional(),
  command: z.string(),
  args: z.array(z.string()),
  env: z.record(z.string(), z.string()),
  runAs: z.object({ uid: z.int(), gid: z.int() }).optional(),
  log: z.string(),
  /** `message`: the process reports its readiness by a message. Absent if the launcher polls for readiness. */
  ready: z.literal('message').optional(),
  stopSignal: signal,
  restartSignal: signal.optional(),
  stopTier: z.int(),
  programsMsMax: z.number().optional(),
  startsBeside: z.boolean().optional(),
  build: z.string().optional(),
});

export type HandedOverProcess = z.output<typeof processSchema>;

export function describeForHandOver({ spec, run, address }: SupervisedProcess): HandedOverProcess {
  const { ready, env, ...rest } = spec;
  const { pid, startTime } = run!;
  return {
    ...rest,
    args: [...spec.args],
    env: withoutUndefined(env),
    ...(ready === 'message' ? { ready } : {}),
    pid,
    startTime,
    ...(address === undefined ? {} : { address }),
  };
}

export function specOfHandedOver({ pid: _, startTime: __, address: ___, ready, ...rest }: HandedOverProcess): ProcessSpec {
  return { ...rest, ready: ready ?? (async () => {}) };
}

export const withoutUndefined = (env: Readonly<Record<string, string | undefined>>): Record<string, string> =>
  Object.fromEntries(Object.entries(env).filter((entry): entry is [string, string] => entry[1] !== undefined));
