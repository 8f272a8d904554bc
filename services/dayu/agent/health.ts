/** Runs one health check (HTTP, TCP or a command) of a service instance, for Dayu's agent. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { get, type IncomingMessage, type RequestOptions } from 'node:http';
import { connect } from 'node:net';
import { messageOf } from '../../base/errors.ts';
import { sendSignal } from '../../base/process.ts';
import { KILL_AFTER_HEADER, type RoleDescriptor } from '../contract.ts';
import type { ExecContext } from './process-run.ts';

export interface HealthContext {
  ports: Readonly<Record<string, number>>;
  execContext(command: readonly string[]): Promise<ExecContext>;
  /** Set by an HTTP check, from KILL_AFTER_HEADER: how long the instance asks to be left unhealthy before it is killed; 0 without the header. */
  killAfterMs?: number;
}

const HOST = '127.0.0.1';

/** @returns the problem; undefined if the instance is healthy. */
export async function checkHealth(
  health: RoleDescriptor['health'],
  context: HealthContext,
  stopSignal: AbortSignal,
): Promise<string | undefined> {
  const { http, tcp, command, timeoutMs } = health;
  const timeout = AbortSignal.timeout(timeoutMs);
  const signal = AbortSignal.any([stopSignal, timeout]);
  try {
    if (http) return await checkHttp(http, context, signal);
    if (tcp) return await checkTcp(context.ports[tcp.port]!, signal);
    if (command) return await checkCommand(command, context, signal);
    return undefined;
  } catch (error) {
    return timeout.aborted ? `its health check did not answer within ${timeoutMs} ms` : `its health check failed: ${messageOf(error)}`;
  }
}

async function checkHttp(
  { port, path }: { port: string; path: string },
  context: HealthContext,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { statusCode: status = 0, headers } = await httpGet({ port: context.ports[port]!, path, signal });
  context.killAfterMs = Number(headers[KILL_AFTER_HEADER]) || 0;
  return status >= 200 && status <= 299 ? undefined : `GET ${path} answered ${status}`;
}

type Request = Pick<RequestOptions, 'port' | 'path' | 'headers' | 'signal'>;

export const httpStatusOf = async (options: Request): Promise<number> => (await httpGet(options)).statusCode!;

/** Uses a new connection each time, so that a hanging server is noticed and no connection stays open. */
function httpGet(options: Request): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = get({ ...options, host: HOST, agent: false }, (response) => {
      response.on('error', reject).resume();
      resolve(response);
    });
    request.on('error', reject);
  });
}

async function checkTcp(port: number, signal: AbortSignal): Promise<undefined> {
  const socket = connect({ host: HOST, port, signal });
  try {
    await once(socket, 'connect', { signal });
  } finally {
    socket.on('error', () => {}).destroy();
  }
}

async function checkCommand(given: string[], context: HealthContext, signal: AbortSignal): Promise<string | undefined> {
  const { command, cwd, env } = await context.execContext(given);
  const child = spawn(command[0]!, command.slice(1), { cwd, env, detached: true, stdio: 'ignore' });
  try {
    const [code, killedBy] = (await once(child, 'exit', { signal })) as [number | null, string | null];
    return code === 0 ? undefined : `its health check ended with ${killedBy ?? `exit code ${code}`}`;
  } finally {
    if (child.pid !== undefined) sendSignal(-child.pid, 'SIGKILL'); // kill what is left of its process group
    child.on('error', () => {});
  }
}
