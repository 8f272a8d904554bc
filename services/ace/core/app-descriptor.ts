import { APP_DIRECTORY, APP_ROLE, RUNTIME_VARIABLE } from '../contract.ts';
import type { AppPlan } from './detect-app.ts';

/**
 * Generates the `dayu.json` of an app: the role `web`, and one role for each other process of its Procfile. `health` is a URL path to check,
 * `default` (a TCP connect), or `none` (a TCP connect, and HTTP responses are ignored). Few apps finish their requests after SIGTERM, so Dayu's agent
 * lets running requests end before it sends that signal. `drainMs` is the time that routers get to notice that an instance is leaving.
 */
export function appDescriptor(
  name: string,
  version: string,
  { runtime, start, others }: Pick<AppPlan, 'runtime' | 'start' | 'others'>,
  health = 'default',
): object {
  const role = (command: string): object => ({
    command: shellCommand(command),
    environment: { ...ENVIRONMENT, [RUNTIME_VARIABLE]: runtime },
    instances: 1,
    resources: { cpu: 0.1, memoryMiB: 256, memoryMaxMiB: 1_024 },
  });
  return {
    name,
    version,
    roles: {
      [APP_ROLE]: { ...role(start), ports: { http: 0 }, health: healthCheckOf(health), drainMs: 3_000 },
      ...Object.fromEntries(Object.entries(others).map(([name, command]) => [name, role(command)])),
    },
  };
}

function healthCheckOf(health: string): object {
  // Long timeout: a busy app answers slowly, and must not be taken out of service for that.
  if (health.startsWith('/')) return { http: { port: 'http', path: health }, timeoutMs: 10_000 };
  return { tcp: { port: 'http' }, ...(health === 'none' ? { ignoreAnswers: true } : {}) };
}

/** Recovers the `health` argument of `appDescriptor` from a descriptor. */
export function healthOf(
  descriptor: { roles: Record<string, { health: { http?: { path: string }; ignoreAnswers?: true } }> } | undefined,
): string {
  const health = descriptor?.roles[APP_ROLE]?.health;
  return health?.http?.path ?? (health?.ignoreAnswers ? 'none' : 'default');
}

/** Wraps a command so that it runs in the package directory, with the dependencies that the build installed. */
export const withPackages = (command: readonly string[]): string[] => ['/bin/sh', `${APP_DIRECTORY}/run.sh`, ...command];
export const shellCommand = (line: string): string[] => withPackages(['/bin/sh', '-c', line]);

const ENVIRONMENT = {
  NODE_ENV: 'production',
  PYTHONUNBUFFERED: '1',
  // Some servers listen on loopback only by default.
  HOST: '0.0.0.0',
  FASTIFY_ADDRESS: '0.0.0.0',
  // The router passes the original scheme and host in X-Forwarded-* headers. gunicorn, uvicorn, Auth.js and SvelteKit trust these only if configured
  // to, and would otherwise redirect browsers to `http://` or to localhost.
  FORWARDED_ALLOW_IPS: '*',
  AUTH_TRUST_HOST: 'true',
  PROTOCOL_HEADER: 'x-forwarded-proto',
  HOST_HEADER: 'x-forwarded-host',
  ADDRESS_HEADER: 'x-forwarded-for',
};
