/** Smoke test during a rollout: Dayu's agent sends an HTTP GET to each new instance, and the deployment fails on a bad response. */
import { pause } from '../../base/pause.ts';
import type { Instance } from '../agent-contract.ts';
import { rolesWithHealthPath } from '../core/rollout.ts';
import { httpStatusOf } from './health.ts';
import type { RoleInstance } from './instance.ts';

const TRIES = 3;
const PAUSE_MS = 500;
/** A first request may compile code or fill a cache. */
const RESPONSE_TIMEOUT_MS = 15_000;
/** A server that answers 503 may still be starting. */
const UNAVAILABLE = 503;
/** Returned by servers that don't support GET. */
const NOT_IMPLEMENTED = 501;

interface ProbeOptions {
  path: string | undefined;
  withinMs: number;
  signal: AbortSignal;
}

/**
 * Probes all instances with an `http` port. One with its own HTTP health check, or with `ignoreAnswers` (it opts out of the rollout's HTTP checks),
 * is probed only if `path` is given. Errors: Unhealthy.
 */
export async function probePages(instances: readonly RoleInstance[], options: ProbeOptions): Promise<void> {
  const probe = async (instance: RoleInstance): Promise<void> => {
    const path = rolesWithHealthPath(instance.deployment.release.descriptor).includes(instance.role) ? options.path : undefined;
    const { ports, health } = instance.descriptor;
    if (!('http' in ports) || (path === undefined && (health.http || health.ignoreAnswers))) return;
    const problem = await probePage(instance.toInstance(), { ...options, path });
    if (problem !== undefined) throw await instance.failure('Unhealthy', problem);
  };
  await Promise.all(instances.map(probe));
}

/**
 * An explicit path must answer with 2xx. Without one, `/` is requested and only a 5xx or no answer is a failure, because the service may have no such
 * page. @returns the problem, if any
 */
async function probePage({ application, ports }: Instance, { path, withinMs, signal }: ProbeOptions): Promise<string | undefined> {
  const untilMs = performance.now() + withinMs;
  // Send a Host header with the app's name, because frameworks reject unknown host names before the app's own code runs.
  const request = { port: ports.http!, path: path ?? '/', headers: { host: `${application}.localhost` } };
  const isGood = (status: number): boolean =>
    path === undefined ? status < 500 || status === NOT_IMPLEMENTED : status >= 200 && status <= 299;
  for (let tries = 1; ; tries++) {
    // Node garbage-collects a timeout signal that only `AbortSignal.any` refers to. Its use below keeps this one alive.
    const timeout = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
    const status = await httpStatusOf({ ...request, signal: AbortSignal.any([signal, timeout]) }).catch(() => undefined);
    signal.throwIfAborted();
    if (status === undefined && timeout.aborted) return `GET ${request.path} got no answer within ${RESPONSE_TIMEOUT_MS / 1_000} s`;
    if (status !== undefined && isGood(status)) return undefined;
    if (status === UNAVAILABLE ? performance.now() > untilMs : tries >= TRIES)
      return `GET ${request.path} ${status === undefined ? 'got no answer' : `answered ${status}`}`;
    await pause(PAUSE_MS, signal);
  }
}
