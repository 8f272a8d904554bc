/** The role `temporal`: runs Temporal's server and its UI server, and restarts them when they end. */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Closers } from '../../services/base/closers.ts';
import { isDatabaseUnavailable } from '../../services/base/database.ts';
import { messageOf } from '../../services/base/errors.ts';
import { createLogger, type Logger } from '../../services/base/log.ts';
import { pause } from '../../services/base/pause.ts';
import { replaceFile } from '../../services/base/replace-file.ts';
import type { RoleConfig, RunningRole } from '../../services/roles/config-contract.ts';
import { ClusterError } from '../errors.ts';
import { ensureServerPrograms, ensureUiServer } from '../setup/temporal-server.ts';
import { splitAddress } from './addresses.ts';
import type { TlsFiles } from './health.ts';
import { ensureNamespace } from './namespace.ts';
import type { TemporalSettings } from './role.ts';
import { type ServerOptions, startServerProcess } from './server-process.ts';
import { startTied, type TiedProcess } from './tied-process.ts';
import { watchServer } from './watchdog.ts';

const RETRY_MS = 1_000;
/** A server exits if another one writes the cluster's metadata at the same moment, or if Postgres fails during its start. */
const FAILED_STARTS_MAX = 4;
/** Enough to leave the ring, and within the 10 s that `feitian run` gives a role. */
const STOP_GRACE_MS = 6_000;

export async function start(config: RoleConfig): Promise<RunningRole> {
  const settings = config.settings as TemporalSettings;
  const { listen, metrics, uiListen, version } = settings;
  const log = createLogger({ role: 'temporal' });
  const tls = await tlsOf(settings, config);
  const namespace = config.temporal?.namespace ?? (process.env.TEMPORAL_NAMESPACE || 'default');
  const programs = await ensureServerPrograms(version);
  const options: ServerOptions = { listen, metrics, tls, programs, log, databaseUrl: config.databaseUrl!, dataDir: config.dataDir };
  const closers = new Closers();
  try {
    closers.add(await keepRunning('temporal', (signal) => startWatched(options, signal), log));
    await ensureNamespace({ address: listen, namespace, tls }, options.databaseUrl);
    if (uiListen) closers.add(await keepRunning('temporal_ui', () => startUi(uiListen, namespace, options), log));
  } catch (error) {
    await closers.close();
    throw error;
  }
  return { stop: () => closers.close() };
}

async function tlsOf({ certificateFile, caFile }: TemporalSettings, { security }: RoleConfig): Promise<TlsFiles | undefined> {
  if (!certificateFile && !caFile && !security) return undefined;
  if (!certificateFile || !caFile)
    throw new ClusterError(
      'BadConfig',
      'temporal needs both --temporal-certificate and --temporal-ca; only with --insecure can it run with neither',
    );
  const serverName = /DNS:([^,]+)/.exec(new X509Certificate(await readFile(certificateFile)).subjectAltName ?? '')?.[1];
  if (!serverName)
    throw new ClusterError('BadConfig', `the certificate in ${certificateFile} needs a DNS name that all Temporal servers share`);
  return { certFile: resolve(certificateFile), keyFile: resolve(certificateFile), caFile: resolve(caFile), serverName };
}

/** Waits for Postgres, which may come up later after a power failure. */
async function startWatched(options: ServerOptions, signal: AbortSignal): Promise<TiedProcess> {
  for (let tries = 0, failures = 0; ; tries++) {
    try {
      const server = await startServerProcess(options, signal);
      void watchServer(server, options);
      return server;
    } catch (error) {
      const mayPass = (error as ClusterError).code === 'StartFailed' ? ++failures < FAILED_STARTS_MAX : isDatabaseUnavailable(error);
      if (!mayPass) throw error;
      if (tries % 30 === 0) options.log.warn({ error: messageOf(error) }, 'temporal.start_delayed');
      await delay(RETRY_MS, undefined, { signal });
    }
  }
}

/** The UI server gets no certificate, so it can't call a server that has TLS. The gate takes only pages from it. */
async function startUi(address: string, defaultNamespace: string, { listen, dataDir, log }: ServerOptions): Promise<TiedProcess> {
  const config = {
    ...splitAddress(address),
    temporalGrpcAddress: listen,
    defaultNamespace,
    enableUi: true,
    disableNewsFetch: true,
    hideLogs: true,
  };
  await replaceFile(join(dataDir, 'ui.yaml'), JSON.stringify(config, undefined, 2));
  const command = [await ensureUiServer(), '--root', dataDir, '--config', '.', '--env', 'ui', 'start'];
  return startTied(command, {}, (line) => log.debug({ line }, 'temporal_ui.output'));
}

/** Fails if the first start does. @returns the function that stops the program for good */
async function keepRunning(name: string, launch: (signal: AbortSignal) => Promise<TiedProcess>, log: Logger): Promise<() => Promise<void>> {
  const stopping = new AbortController();
  const { signal } = stopping;
  let current = await launch(signal);
  const restarting = (async () => {
    let { reason } = await current.ended;
    while (!signal.aborted) {
      log.warn({ reason }, `${name}.restarting`);
      await pause(RETRY_MS, signal);
      try {
        signal.throwIfAborted();
        current = await launch(signal);
        if (signal.aborted) await current.stop(0);
        ({ reason } = await current.ended);
      } catch (error) {
        reason = messageOf(error);
      }
    }
  })();
  return async () => {
    stopping.abort();
    await Promise.all([current.stop(STOP_GRACE_MS), restarting]);
  };
}
