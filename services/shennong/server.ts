import { hostname } from 'node:os';
import { systemClock } from '../base/clock.ts';
import { ignoreCodes } from '../base/errors.ts';
import { createLogger, type Logger } from '../base/log.ts';
import { collectOnScrape, createMetrics, type Sample } from '../base/metrics.ts';
import { NODES_PATH, TUBO_SERVICE } from '../fuxi/contract.ts';
import type { Implementation } from '../kuafu/contract.ts';
import { implement } from '../kuafu/server.ts';
import { SERVICES_PATH, serviceInfoSchema } from '../nuwa/contract.ts';
import { type RoleResources, runRole } from '../roles/client.ts';
import type { RoleConfig, RunningRole } from '../roles/config-contract.ts';
import { openSecretStore } from '../secrets/client.ts';
import { teamPath } from '../zhongkui/owners-contract.ts';
import { countWorkflows } from './background/count-workflows.ts';
import { resolveEndedAlerts } from './background/end-records.ts';
import { deleteOldAlerts } from './background/forget-old.ts';
import { pullAlerts } from './background/pull-alerts.ts';
import type { ShennongContext } from './context.ts';
import { type Anomaly, METRICS_SERVICE, SHENNONG_SERVICE, shennongService, type WorkflowCounter } from './contract.ts';
import { parseFixedTargets, type TargetProcess, targetGroups } from './core/targets.ts';
import { followChildren } from './follow.ts';
import { serveHttp } from './http.ts';
import { readHttpToken } from './http-token.ts';
import { HungProcesses } from './hung-processes.ts';
import type { JobRunsPort } from './jobs-contract.ts';
import { SHENNONG_METRICS } from './metrics.ts';
import { events } from './ops/events.ts';
import { recordAlerts } from './ops/record-alerts.ts';
import { routes } from './routes.ts';
import { serveJobs } from './serve-jobs.ts';
import { serveStatuses } from './status/serve.ts';
import type { StatusSources } from './status-sources-contract.ts';
import { createAnomalyStore, createSharedAnomalyStore } from './store.ts';

export interface ShennongPorts {
  workflows: WorkflowCounter & JobRunsPort;
  /** Starts the services `lineage` and `states`, which this role hosts, and opens the sources of statuses. */
  data(role: RoleResources, log: Logger): Promise<{ services: Implementation[]; sources: StatusSources }>;
  /** Starts the store of the audit log, which this role hosts. */
  audit?(role: RoleResources, log: Logger): Promise<Implementation>;
  /** Extra scrape targets that are not processes of Feitian: `<role>=<host>:<port>`, separated by commas. @default none */
  scrape?: string | undefined;
  /** Address of Prometheus, which is asked whether alerts have ended. Without it, their records end only when Alertmanager reports that. */
  prometheus?: string | undefined;
  /** In a cluster of hosts: the URLs of these programs on all control hosts, which all have the same alerts. */
  replicas?: Record<'prometheus' | 'alertmanager', () => string[]> | undefined;
  log?: Logger;
  /** Interval for counting workflows. @default 10_000 */
  countMs?: number;
}

/** Starts the role `shennong`: scrape targets for Prometheus, records of alerts and jobs, and the statuses of jobs and tables. The database tables must exist. */
export async function startShennong(config: RoleConfig, ports: ShennongPorts): Promise<RunningRole & { http: string }> {
  const log = ports.log ?? createLogger({ role: SHENNONG_SERVICE });
  const fixed = parseFixedTargets(ports.scrape ?? '');
  if (typeof fixed === 'string') throw new Error(`FEITIAN_SCRAPE: ${fixed}`);
  return runRole(config, { service: SHENNONG_SERVICE, log }, async (role) => {
    const { nuwa, openDatabase, addCleanup } = role;
    const db = await openDatabase({ connectionsMax: 4 });
    const store = ports.replicas ? createSharedAnomalyStore(db) : createAnomalyStore(db);
    const stopping = new AbortController();
    const following = { log, signal: stopping.signal };
    const hung = new HungProcesses();
    addCleanup(() => hung.close());
    const [processes, nodes, tubos] = await Promise.all([
      followChildren(nuwa, `${SERVICES_PATH}/${METRICS_SERVICE}`, { ...following, onGone: (registration) => hung.probe(registration) }),
      followChildren(nuwa, NODES_PATH, following),
      followChildren(nuwa, `${SERVICES_PATH}/${TUBO_SERVICE}`, following),
    ]);
    const timing = { clock: systemClock, ...following };
    const counted = countWorkflows({ workflows: ports.workflows, ...timing, ...(ports.countMs ? { intervalMs: ports.countMs } : {}) });
    const metrics = createMetrics(SHENNONG_METRICS);
    const teamOfGroup = (group: string): Promise<string | undefined> => {
      const team = group.split('/')[0]!;
      return nuwa.get(teamPath(team)).then(() => team, ignoreCodes('NoNode'));
    };
    const { services, sources } = await ports.data(role, log);
    const secrets = await openSecretStore(nuwa);
    const instance = `${hostname()} ${config.dataDir}`;
    const statuses = serveStatuses({ db, cluster: config.cluster, instance, sources, record: (job) => jobs.record(job), ...timing });
    const ledger = { jobRuns: ports.workflows, teamOfGroup, onRecord: statuses.noteRecord };
    const jobs = serveJobs(db, config.cluster, secrets, ledger, metrics, timing);
    const targets = () => targetGroups(targetsIn(processes), fixed);
    const prometheus = ports.prometheus ?? ports.replicas?.prometheus;
    const context: ShennongContext = { store, targets, asksPrometheus: Boolean(prometheus), events: metrics.events, log };
    const record = (alerts: readonly Anomaly[]): Promise<Anomaly[]> => recordAlerts(context, alerts);
    const loops = Promise.all([
      ports.replicas && pullAlerts({ alertmanagers: ports.replicas.alertmanager, record, ...timing }),
      counted.ended,
      jobs.ended,
      statuses.ended,
      deleteOldAlerts({ store, ...timing }),
      prometheus && resolveEndedAlerts({ prometheus, store: { firing: store.firing, record }, ...timing }),
    ]);
    addCleanup(async () => {
      stopping.abort();
      await loops;
    });

    addCleanup(collectOnScrape(metrics.nodeUp, () => nodesUp(nodes, tubos)));
    addCleanup(collectOnScrape(metrics.hangs, () => hung.samples()));
    addCleanup(collectOnScrape(metrics.targets, () => [{ value: targets().length }]));
    addCleanup(collectOnScrape(metrics.workflows, counted.samples));

    const token = config.httpTokenFile === undefined ? undefined : await readHttpToken(config.httpTokenFile);
    // Health checks need no token.
    const http = await serveHttp(config.endpoint?.listen ?? '127.0.0.1:0', routes(context), log, { token, open: ['/healthz'] });
    addCleanup(() => http.close());
    return {
      implementations: [
        implement(shennongService, {
          events: (request) => events(context, request),
          firing: async () => ({ events: await store.firingOfCluster() }),
          ...jobs.handlers,
          ...statuses.handlers,
        }),
        ...(ports.audit ? [await ports.audit(role, log)] : []),
        ...services,
      ],
      registration: { attributes: { http: `http://${http.address}` } },
      begin: () => ({ http: http.address }),
    };
  });
}

/** The processes to scrape. Leaves out entries that are not valid registrations. */
function targetsIn(processes: ReadonlyMap<string, unknown>): TargetProcess[] {
  return [...processes.values()].flatMap((value) => serviceInfoSchema.safeParse(value).data ?? []);
}

/** 1 for each node of the cluster whose Tubo is registered in Nuwa, otherwise 0. */
function nodesUp(nodes: ReadonlyMap<string, unknown>, tubos: ReadonlyMap<string, unknown>): Sample<'node' | 'rack'>[] {
  return [...nodes].flatMap(([node, value]) => {
    const { rack, leaving } = (value ?? {}) as { rack?: unknown; leaving?: unknown };
    // Do not report a node as down if it is leaving the cluster.
    if (leaving === true && !tubos.has(node)) return [];
    return { labels: { node, rack: typeof rack === 'string' ? rack : '' }, value: tubos.has(node) ? 1 : 0 };
  });
}
