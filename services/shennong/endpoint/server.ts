import { hostname } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { collectRuntimeMetrics, processRegistry } from '../../base/metrics.ts';
import { retryUntilSuccess } from '../../base/retry-until-success.ts';
import type { Identity } from '../../kuafu/guard-contract.ts';
import { connectNuwa } from '../../nuwa/client.ts';
import type { NuwaClient, Registration } from '../../nuwa/contract.ts';
import { METRICS_SERVICE } from '../contract.ts';
import { type HttpServer, serveHttp } from '../http.ts';
import { readHttpToken } from '../http-token.ts';
import { readForeignMetrics } from './foreign.ts';

export interface MetricsEndpointOptions {
  /** `host:port`; port 0 chooses a free one. */
  listen: string;
  cluster: string;
  /** Kuafu addresses of the Nuwa servers. If there are none, the endpoint is not registered. */
  nuwa: readonly string[];
  /** An existing Nuwa client of the process, which the endpoint will not close. @default the endpoint creates its own */
  client?: () => Promise<NuwaClient>;
  /** The roles of this process, separated by `+`. */
  role: string;
  attributes?: Readonly<Record<string, string>>;
  /** Identity for the registration in Nuwa. @default none */
  identity?: Identity;
  node?: { id: string; rack: string };
  /** File with the token that HTTP clients must send. @default no token is required */
  httpTokenFile?: string;
  log: Logger;
}

export interface MetricsEndpoint {
  /** Unregisters and closes the endpoint. Never rejects, and takes at most a second. */
  stop(): Promise<void>;
}

/** A process can work without its metrics. So if the port is in use or Nuwa is unreachable, the endpoint only retries, with growing delays. */
const RETRY_BACKOFF = { firstMs: 200, maxMs: 10_000 };
const UNREGISTER_MS_MAX = 1_000;

/** Serves `GET /metrics` for this process and registers the endpoint in Nuwa, in the background. Failures do not affect the process. */
export function startMetricsEndpoint(options: MetricsEndpointOptions): MetricsEndpoint {
  collectRuntimeMetrics();
  const { log } = options;
  const stopping = new AbortController();
  let http: HttpServer | undefined;
  let nuwa: NuwaClient | undefined;
  let own: NuwaClient | undefined;
  let registration: Registration | undefined;

  const retryLogged = <T>(event: string, work: () => Promise<T>): Promise<T | undefined> =>
    retryUntilSuccess(work, {
      signal: stopping.signal,
      ref: false,
      backoff: RETRY_BACKOFF,
      onFailure: (error, tries) => log.warn({ tries, error: messageOf(error) }, event),
    });

  const run = async (): Promise<void> => {
    const { listen, httpTokenFile } = options;
    http = await retryLogged('metrics.unserved', async () => {
      const token = httpTokenFile === undefined ? undefined : await readHttpToken(httpTokenFile);
      return await serveHttp(listen, { 'GET /metrics': () => renderMetrics(log) }, log, { token });
    });
    if (!http) return;
    log.info({ address: http.address }, 'metrics.serving');
    const { address } = http;
    if (options.nuwa.length > 0) await retryLogged('metrics.unregistered', () => register(address));
  };

  const register = async (address: string): Promise<void> => {
    const { cluster, role, node, identity } = options;
    // The roles' Nuwa clients belong to them, so create one if none is given. It waits until Nuwa is reachable.
    nuwa ??=
      (await options.client?.()) ??
      (own = await connectNuwa({ addresses: options.nuwa, cluster, creator: `metrics of ${role}`, identity, log }));
    registration = await nuwa.register(METRICS_SERVICE, newId(role.replaceAll('+', '-')), {
      address: `http://${address}`,
      ...(node ? { node: node.id, rack: node.rack } : {}),
      pid: process.pid,
      attributes: { host: hostname(), ...options.attributes, role },
    });
  };

  const running = run().catch((error) => log.error({ error }, 'metrics.failed'));
  const stop = async (): Promise<void> => {
    stopping.abort();
    // If this fails, the registration expires with the session.
    const leaving = Promise.resolve(own ? own.close() : registration?.unregister()).catch(() => {});
    await Promise.race([leaving, delay(UNREGISTER_MS_MAX, undefined, { ref: false })]);
    await http?.close();
    void running;
  };
  let stopped: Promise<void> | undefined;
  return { stop: () => (stopped ??= stop()) };
}

async function renderMetrics(log: Logger): Promise<{ type: string; body: string }> {
  const [own, foreign] = await Promise.all([
    processRegistry.metrics(),
    readForeignMetrics((error) => log.warn({ error: messageOf(error) }, 'metrics.foreign-failed')),
  ]);
  return { type: processRegistry.contentType, body: own + foreign };
}
