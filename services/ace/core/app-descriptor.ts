import { APP_DIRECTORY, APP_ROLE, RUNTIME_VARIABLE } from '../contract.ts';
import type { AppPlan } from './detect-app.ts';

/**
 * The `dayu.json` of an app: the role `web`, and one for each other process of its Procfile.
 *
 * Any web app accepts connections when it is ready, so that is its health check, unless `health` is a path. Few apps finish their requests when they are told to end, so the agent waits for
 * these first. `drainMs` is the time that routers have to notice.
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
      [APP_ROLE]: { ...role(start), ports: { http: 0 }, health: checkOf(health), drainMs: 3_000 },
      ...Object.fromEntries(Object.entries(others).map(([name, command]) => [name, role(command)])),
    },
  };
}

function checkOf(health: string): object {
  // An app that is busy answers slowly, and must not lose its requests for that.
  if (health.startsWith('/')) return { http: { port: 'http', path: health }, timeoutMs: 10_000 };
  return { tcp: { port: 'http' }, ...(health === 'none' ? { ignoreAnswers: true } : {}) };
}

/** The `health` with which a descriptor was made. */
export function healthOf(
  descriptor: { roles: Record<string, { health: { http?: { path: string }; ignoreAnswers?: true } }> } | undefined,
): string {
  const health = descriptor?.roles[APP_ROLE]?.health;
  return health?.http?.path ?? (health?.ignoreAnswers ? 'none' : 'default');
}

/** Runs a command in the directory of a package, with what the build has installed. */
export const withPackages = (command: readonly string[]): string[] => ['/bin/sh', `${APP_DIRECTORY}/run.sh`, ...command];
export const shellCommand = (line: string): string[] => withPackages(['/bin/sh', '-c', line]);

const ENVIRONMENT = {
  NODE_ENV: 'production',
  PYTHONUNBUFFERED: '1',
  // Some servers accept only connections from their own machine unless told otherwise.
  HOST: '0.0.0.0',
  FASTIFY_ADDRESS: '0.0.0.0',
  // The router says in headers what the client has asked for. gunicorn and uvicorn, Auth.js, and SvelteKit believe that only if told so, and would send browsers to
  // `http://` or to localhost.
  FORWARDED_ALLOW_IPS: '*',
  AUTH_TRUST_HOST: 'true',
  PROTOCOL_HEADER: 'x-forwarded-proto',
  HOST_HEADER: 'x-forwarded-host',
  ADDRESS_HEADER: 'x-forwarded-for',
};
