import { createLogger, type Logger } from '../base/log.ts';
import { type EndpointOptions, serveEndpoint } from '../base/serve-endpoint.ts';
import { connectNuwa } from '../nuwa/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { RoleConfig, RunningRole, StartRole } from '../roles/config-contract.ts';
import { followRoutes } from './background/follow-routes.ts';
import { followServices } from './background/follow-services.ts';
import { reportClosedPort } from './background/report-closed-port.ts';
import { type LoadReporter, reportLoad } from './background/report-load.ts';
import { reportRequests } from './background/report-requests.ts';
import { reportResponses } from './background/report-responses.ts';
import { Bypass } from './bypass/bypass.ts';
import { type Instance, type Service, Services } from './core/services.ts';
import { TABLE_FRONTENDS } from './core/table-frontends.ts';
import { Router } from './router.ts';
import { TcpPorts } from './tcp-ports.ts';

const ROLE = 'router';

export const start: StartRole = (config) => startRouter(config);

/** Starts the role `router`: one address for the services of all nodes. */
export async function startRouter(config: RoleConfig, log: Logger = createLogger({ role: ROLE })): Promise<RunningRole & { http: string }> {
  const { cluster, nuwa: addresses, identity, endpoint, onPortTaken, caFile } = config;
  const nuwa = await connectNuwa({ addresses, cluster, creator: ROLE, ...(identity ? { identity } : {}), log });
  const teamOf: RouteOptions['teamOf'] = (application) => config.guard?.owners?.teamOf(application);
  const bypassDirectory = config.settings?.bypass === 'off' ? undefined : config.dataDir;
  const running = await routeServices(nuwa, { ...endpoint, onPortTaken, caFile, teamOf, bypassDirectory, log }).catch(async (error) => {
    await nuwa.close();
    throw error;
  });
  log.info({ http: running.http }, 'router.started');
  let stopping: Promise<void> | undefined;
  return { http: running.http, stop: () => (stopping ??= running.stop().finally(() => nuwa.close())) };
}

export interface RouteOptions extends EndpointOptions {
  log: Logger;
  teamOf?(application: string): string | undefined;
  /** Verifies OTS frontends that have TLS. */
  caFile?: string | undefined;
  /** Turns on the bypass for databases, and names its nftables table. */
  bypassDirectory?: string | undefined;
  /** How long a request waits for an instance. @default 10_000 */
  waitMs?: number;
}

/**
 * Runs the reverse proxy, which watches services in Nuwa. It also reports there their load (at once if a request waits for an instance), and each TCP
 * port that it cannot open, for as long as that lasts. If the HTTP port is in use, `onPortTaken` asks its current owner to release it, and this
 * rejects if it stays in use. `http` is the proxy's `host:port`.
 */
export async function routeServices(
  nuwa: Pick<NuwaClient, 'follow' | 'set' | 'create' | 'present'>,
  { log, waitMs, caFile, teamOf, bypassDirectory, ...options }: RouteOptions,
): Promise<{ http: string; stop(): Promise<void> }> {
  const services = new Services(teamOf);
  const onWait = (service: Service): void => reporter?.onRequestWaiting(service);
  const onLeft = (instance: Instance, answered: Promise<void>): void => {
    // An instance has deregistered with requests in flight. Tell Dayu's agent about them; an OTS server has no agent, and drains by itself.
    if (instance.application !== TABLE_FRONTENDS.application) void reportRequests(nuwa, instance, { answered, log });
  };
  const router = new Router({ services, log, onWait, onLeft, ...(waitMs === undefined ? {} : { waitMs }) });
  const closing = new AbortController();
  const { signal } = closing;
  let ports: TcpPorts | undefined;
  let reporter: LoadReporter | undefined;
  let bypass: Bypass | undefined;
  const onInstances = (): void => {
    router.changed();
    bypass?.changed();
  };
  const onRoutes = (): void => {
    ports?.set(services.byPort());
    bypass?.changed();
    reporter?.onServicesChanged();
  };
  const following = await Promise.all([
    followServices(nuwa, { services, caFile, onChange: onInstances, signal, log }),
    reportResponses(nuwa, { responses: router.responses, signal, log }),
    followRoutes(nuwa, { services, onChange: onRoutes, signal, log }),
  ]);
  const endpoint = await serveEndpoint({ ...options, http2: true }, (server) => router.serve(server));
  reporter = reportLoad(nuwa, { services, log });
  // The previous router has stopped by now, so its ports are free.
  ports = new TcpPorts({
    host: endpoint.host,
    onConnection: (service, socket) => void router.forward(service, socket),
    onClosed: (closed, resolved) => void reportClosedPort(nuwa, closed, { resolved, log }),
    log,
  });
  ports.set(services.byPort());
  if (bypassDirectory)
    bypass = new Bypass({ directory: bypassDirectory, host: endpoint.host, ports: () => ports?.listening() ?? new Map(), log });
  bypass?.changed();
  const stop = async (): Promise<void> => {
    await bypass?.stop();
    ports?.set(new Map());
    ports = undefined;
    router.endTunnels();
    await endpoint.stop();
    await reporter?.stop();
    closing.abort();
    await Promise.all(following.map(({ ended }) => ended));
    await router.close();
  };
  return { http: endpoint.address, stop };
}
