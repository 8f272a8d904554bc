/**
 * The control interface of a running launcher: a unix socket in the cluster's directory. Each connection has one request and one reply, each a
 * line of JSON. Only the owner of the directory can write to the socket.
 */
import { chmod, rm } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { FeitianError, ignoreCodes, messageOf } from '../../services/base/errors.ts';
import { lockHolder } from '../../services/base/file-lock.ts';
import { clusterLayoutOf } from '../directory/layout.ts';
import { hasHandWrittenClusterFile } from '../directory/written-by-hand.ts';
import { type ClusterCode, ClusterError } from '../errors.ts';

/** Selects a process. `of`: its node, or its instance name, such as `nuwa-1`, if the role has several processes. */
const target = { role: z.string(), of: z.string().optional() };

const nodeName = z.string().regex(/^[a-z0-9][a-z0-9-]{0,62}$/, 'must be lower-case letters, digits and dashes');

export const controlRequestSchema = z.discriminatedUnion('method', [
  z.object({ method: z.literal('status') }),
  /** Resolves when the cluster is ready. Fails if its start fails. */
  z.object({ method: z.literal('awaitReady') }),
  /** Kills a process with SIGKILL. It is then restarted as after any crash. */
  z.object({ method: z.literal('kill'), ...target }),
  /** Resolves when the process is ready with a pid other than `pid`. */
  z.object({ method: z.literal('awaitRestart'), ...target, pid: z.number().int() }),
  /** Kills all processes of a node with SIGKILL and does not restart them, as if the host were lost. */
  z.object({ method: z.literal('hold'), node: z.string() }),
  /** Restarts the processes of a held node. Resolves when they are ready. */
  z.object({ method: z.literal('release'), node: z.string() }),
  /** Adds a node. Resolves when its processes are ready. Does nothing if the node exists. */
  z.object({ method: z.literal('addNode'), id: nodeName, rack: nodeName }),
  /** Stops the processes of a node permanently. `deleteData` also deletes its directory. Does nothing if the node does not exist. */
  z.object({ method: z.literal('removeNode'), id: nodeName, deleteData: z.boolean().default(false) }),
  /** For a backup: copies the database of the cluster's own Temporal server, and takes a snapshot of Postgres. See cluster/copy-temporal.ts. */
  z.object({ method: z.literal('copyTemporal') }),
  /** Starts archiving the database's WAL to a backup directory. Without a directory, stops archiving. Restarts Postgres. */
  z.object({
    method: z.literal('archive'),
    directory: z.string().optional(),
    keepMs: z
      .number()
      .positive()
      .default(7 * 86_400_000),
  }),
  /** In a secure cluster: the certificate and key for a server name that a client has asked for, or null. */
  z.object({ method: z.literal('certificateFor'), name: z.string().max(255) }),
  /** For an upgrade: returns the state that the new launcher needs to take over (hand-over.ts). The new launcher then kills this one. */
  z.object({ method: z.literal('handOver') }),
  /** Stops the cluster. Resolves when everything except the launcher has ended; the launcher exits right after that. */
  z.object({ method: z.literal('stop') }),
]);
export type ControlRequest = z.output<typeof controlRequestSchema>;
/** A request as the caller writes it, without defaults. */
export type ControlRequestInput = z.input<typeof controlRequestSchema>;

type Reply = { ok: true; result: unknown } | { ok: false; code: ClusterCode; message: string; details: Record<string, unknown> };

export type ControlHandler = (request: ControlRequest, signal: AbortSignal) => Promise<unknown>;

export async function serveControl(path: string, handle: ControlHandler): Promise<Server> {
  await rm(path, { force: true }); // We hold the directory's lock, so an existing socket file is stale.
  const server = createServer((socket) => {
    const disconnected = new AbortController();
    socket.once('close', () => disconnected.abort());
    socket.on('error', () => {});
    onFirstLine(socket, async (line) => {
      const reply = await answer(line, (request) => handle(request, disconnected.signal));
      socket.end(`${JSON.stringify(reply)}\n`);
    });
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(path, resolve);
  });
  await chmod(path, 0o600);
  return server;
}

async function answer(line: string, handle: (request: ControlRequest) => Promise<unknown>): Promise<Reply> {
  try {
    return { ok: true, result: (await handle(controlRequestSchema.parse(JSON.parse(line)))) ?? null };
  } catch (error) {
    if (error instanceof ClusterError) return { ok: false, code: error.code, message: error.reason, details: { ...error.details } };
    return { ok: false, code: 'BadConfig', message: error instanceof FeitianError ? error.message : messageOf(error), details: {} };
  }
}

/** A launcher answers `status` from memory, so this is ample even on a busy host. */
const STATUS_MS_MAX = 10_000;
/** Longer than STATUS_MS_MAX, because a failed health check of the launcher aborts other work, such as a start. */
const HEALTH_CHECK_MS_MAX = 30_000;
const HEALTH_CHECK_EVERY_MS = 5_000;

/** Errors: NotRunning if there is no launcher; LauncherHangs; otherwise the launcher's own errors. */
export function callLauncher(path: string, request: ControlRequestInput): Promise<unknown> {
  if (request.method === 'status') return askStatus(path, STATUS_MS_MAX);
  return unlessLauncherHangs(path, (signal) => send(path, request, signal));
}

/** Waits for `work`, which may take long, and checks meanwhile that the launcher still answers. Errors: LauncherHangs. */
export async function unlessLauncherHangs<T>(path: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const ended = new AbortController();
  const check = async (): Promise<never> => {
    for (;;) {
      await delay(HEALTH_CHECK_EVERY_MS, undefined, { signal: ended.signal });
      // A launcher does not listen at the very start and end of its life.
      await askStatus(path, HEALTH_CHECK_MS_MAX, ended.signal).catch(ignoreCodes('NotRunning'));
    }
  };
  return await Promise.race([work(ended.signal), check()]).finally(() => ended.abort());
}

async function askStatus(path: string, timeoutMs: number, signal?: AbortSignal): Promise<unknown> {
  const ended = new AbortController();
  const either = signal ? AbortSignal.any([signal, ended.signal]) : ended.signal;
  const timeOut = async (): Promise<never> => {
    // Waits in one-second steps, so that time during which this process was itself suspended does not count.
    for (let ms = 0; ms < timeoutMs; ms += 1_000) await delay(1_000, undefined, { signal: either });
    const holder = await lockHolder(clusterLayoutOf(dirname(path)).lockFile);
    const pid = holder?.pid ?? 'PID';
    const what = `the launcher (process ${pid}) hangs: it has not answered for ${timeoutMs / 1_000} s, so nothing restarts the cluster's processes`;
    throw new ClusterError('LauncherHangs', `${what}. End it with "kill -KILL ${pid}"; "feitian up" then starts another one`);
  };
  return await Promise.race([send(path, { method: 'status' }, either), timeOut()]).finally(() => ended.abort());
}

function send(path: string, request: ControlRequestInput, signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const socket = connect({ path, signal });
    const absent = (cause?: unknown) => reject(new ClusterError('NotRunning', noLauncherMessage(path), { cause }));
    socket.once('error', absent);
    socket.once('close', () => absent());
    socket.once('connect', () => socket.write(`${JSON.stringify(request)}\n`));
    onFirstLine(socket, (line) => {
      const reply = JSON.parse(line) as Reply;
      if (reply.ok) resolve(reply.result);
      else reject(new ClusterError(reply.code, reply.message, { details: reply.details }));
      socket.destroy();
    });
  });
}

function noLauncherMessage(path: string): string {
  if (hasHandWrittenClusterFile(dirname(path)))
    return `the cluster in ${dirname(path)} was not started with "feitian up", so no launcher can do this; do it where its processes run`;
  return `no launcher answers at ${path}; "feitian up" starts the cluster again, "feitian down" cleans up what is left`;
}

function onFirstLine(socket: Socket, listener: (line: string) => void): void {
  let text = '';
  socket.setEncoding('utf8').on('data', function read(chunk: string) {
    text += chunk;
    const end = text.indexOf('\n');
    if (end < 0) return;
    socket.off('data', read);
    listener(text.slice(0, end));
  });
}
