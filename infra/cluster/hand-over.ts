/** The state that a local cluster's launcher hands to its successor in an upgrade. Their versions can differ, so fields may only be added. */
import { z } from 'zod';
import { acquireLock } from '../../services/base/file-lock.ts';
import { EXIT_MS_MAX, sendSignal, waitForExit } from '../../services/base/process.ts';
import { ClusterError } from '../errors.ts';
import { callLauncher } from './control.ts';
import type { ClusterLayout } from './layout.ts';
import type { ClusterShape } from './options.ts';
import type { ProcessSpec } from './process-run.ts';
import type { SupervisedProcess } from './supervised-process.ts';

const signal = z.enum(['SIGTERM', 'SIGINT']);

/** A running process. `stopTier`: its group in the stop order. `startsBeside`: its replacement starts before it stops. */
const processSchema = z.object({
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
  startsBeside: z.boolean().optional(),
  build: z.string().optional(),
});

const handOverSchema = z.object({
  /** The launcher, and how to start another one of its version. */
  launcher: z.object({ pid: z.int(), startTime: z.string(), command: z.string(), args: z.array(z.string()) }),
  launchId: z.string(),
  shape: z.custom<ClusterShape>((shape) => typeof shape === 'object' && shape !== null),
  /** The launcher's environment, which contains settings of the cluster. */
  env: z.record(z.string(), z.string()),
  ports: z.array(z.int()),
  processes: z.array(processSchema),
});
export type HandOver = z.output<typeof handOverSchema>;
type HandedOverProcess = HandOver['processes'][number];

/** Takes over from the cluster's current launcher by killing it with SIGKILL, which leaves its processes running. Errors: NotRunning, Leftovers. */
export async function takeOverFromLauncher({ controlSocket, lockFile, dir }: ClusterLayout): Promise<HandOver> {
  const handOver = handOverSchema.parse(await callLauncher(controlSocket, { method: 'handOver' }));
  const { launcher } = handOver;
  sendSignal(launcher.pid, 'SIGKILL');
  await waitForExit([launcher], EXIT_MS_MAX);
  const lock = await acquireLock(lockFile);
  if (!lock.acquired) throw new ClusterError('Leftovers', `another process (${lock.holder.pid}) is working in ${dir}`);
  return handOver;
}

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
