import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, tryOr } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { pause } from '../../services/base/pause.ts';
import { replaceFile } from '../../services/base/replace-file.ts';
import { ClusterError } from '../errors.ts';
import type { ServerPrograms } from '../setup/temporal-server.ts';
import { serviceAddress } from './addresses.ts';
import { dynamicConfig, type ServerSettings, staticConfig } from './config.ts';
import { prepareDatabases, recordServed } from './databases.ts';
import { checkFrontend } from './health.ts';
import { startTied, type TiedProcess } from './tied-process.ts';

const START_MS_MAX = 120_000;
const REPEAT_LOG_MS = 10_000;
/** A change of the ring restarts the worker that runs schedules. If Postgres is failing over just then, Temporal tries again only after 10 minutes. */
const WORKER_GAVE_UP = 'Failed to start sdk worker, out of retries';

export interface ServerOptions extends ServerSettings {
  programs: ServerPrograms;
  /** For the configuration files. The server has no other state on its host. */
  dataDir: string;
  log: Logger;
}

/** Prepares the databases, starts one server, and waits until it serves. Nothing restarts it. Errors: BadConfig, StartFailed. */
export async function startServerProcess(options: ServerOptions, signal?: AbortSignal): Promise<TiedProcess> {
  const { programs, databaseUrl, dataDir, log } = options;
  await prepareDatabases(databaseUrl, programs);
  const staticFile = join(dataDir, 'server.yaml');
  const dynamicFile = join(dataDir, 'dynamic.yaml');
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  let workerRestarts = 0;
  const writeDynamicFile = (): Promise<void> =>
    replaceFile(dynamicFile, JSON.stringify(dynamicConfig(options, workerRestarts++), undefined, 2));
  await writeDynamicFile();
  await replaceFile(staticFile, JSON.stringify(staticConfig(options, dynamicFile), undefined, 2));
  const command = [programs.server, '--config-file', staticFile, '--allow-no-auth', 'start'];
  const relay = createLogRelay(log);
  const server = startTied(command, { TEMPORAL_VERSION_CHECK_DISABLED: '1' }, (line) => {
    relay(line);
    if (line.includes(WORKER_GAVE_UP)) writeDynamicFile().catch((error) => log.error({ error }, 'temporal.worker_not_restarted'));
  });
  try {
    await awaitServing(server, options, signal);
    await recordServed(databaseUrl, programs.version);
    log.info({ serverPid: server.pid, version: programs.version }, 'temporal.serving');
    return server;
  } catch (error) {
    await server.stop(0);
    throw error;
  }
}

async function awaitServing(server: TiedProcess, { listen, tls }: ServerSettings, signal?: AbortSignal): Promise<void> {
  const exited = new AbortController();
  void server.ended.then(({ reason }) => exited.abort(reason));
  const untilMs = performance.now() + START_MS_MAX;
  let problem: string | undefined;
  do {
    await pause(200, exited.signal);
    signal?.throwIfAborted();
    if (exited.signal.aborted || performance.now() > untilMs)
      throw new ClusterError('StartFailed', `Temporal did not start: ${exited.signal.reason ?? problem}`);
    problem = await checkFrontend(listen, tls).then(
      ({ ring }) => (ring.includes(serviceAddress(listen, 'history')) ? undefined : 'its history service has not joined the ring'),
      messageOf,
    );
  } while (problem);
}

/** Without Postgres, each shard logs the same errors with stack traces. So a message is passed on once in a while, with the number left out. */
function createLogRelay(log: Logger): (line: string) => void {
  const recent = new Map<string, { atMs: number; suppressed: number }>();
  return (line) => {
    // A failed start lists all components of the server before its reason.
    if (line.startsWith('[Fx]')) return;
    const { level, msg, ts: _ts, stacktrace: _stacktrace, ...fields } = tryOr(() => JSON.parse(line), undefined) ?? { msg: line };
    const source = fields['logging-call-at'];
    const last = recent.get(source);
    if (last && performance.now() - last.atMs < REPEAT_LOG_MS) {
      last.suppressed++;
      return;
    }
    if (source) recent.set(source, { atMs: performance.now(), suppressed: 0 });
    log[level === undefined || level === 'warn' ? 'warn' : 'error']({ ...fields, suppressed: last?.suppressed || undefined }, msg);
  };
}
