/**
 * Tubo, the agent of one node. It runs batches of attempts in containers, registers the node's resources in Nuwa, and answers requests for attempts
 * and their logs. infra/roles/tubo.ts connects it to Temporal.
 */

import { readFileSync } from 'node:fs';
import { chmod, mkdir } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { tryOr } from '../../base/errors.ts';
import { createLogger, type Logger } from '../../base/log.ts';
import { outsideObjectsClient, serveOutsideObjects } from '../../connections/client.ts';
import { connectObjects } from '../../datasets/client.ts';
import { parseAddress } from '../../kuafu/client.ts';
import { implement } from '../../kuafu/server.ts';
import { Libraries } from '../../libraries/client.ts';
import { currentServers } from '../../nuwa/client.ts';
import type { Registration } from '../../nuwa/contract.ts';
import { runRole } from '../../roles/client.ts';
import type { RoleConfig } from '../../roles/config-contract.ts';
import { type FirewallRules, openUserFirewall, UserDialer } from '../../sandbox/client.ts';
import { connectSecrets } from '../../secrets/client.ts';
import type { BatchSelector } from '../attempt-contract.ts';
import type { BatchRequest, BatchResult } from '../batch-contract.ts';
import { FuxiError, SANDBOX_NODE_LABEL, TUBO_SERVICE, type WorkflowPort } from '../contract.ts';
import { attemptCopiesService } from '../copies-contract.ts';
import { deviceIds, GPU, withoutDevices } from '../core/node/devices.ts';
import { NodeHealth } from '../core/node/node-health.ts';
import { attributesOf, attributesOfCores, attributesOfServices, type ServicesUsage } from '../core/pool/registration.ts';
import { CallStore } from '../debug/call-store.ts';
import { serveFailedCalls } from '../debug/server.ts';
import { RegistryImages } from '../images/registry-images.ts';
import { ImageError, imagesService } from '../images-contract.ts';
import { COMPUTE_NODE_LABEL, NODE_LEVEL } from '../labels-contract.ts';
import type { CoreLimits } from '../master-contract.ts';
import { passedEnvironment } from '../runner/isolation/environment.ts';
import { toEnvironment } from '../runner/messages.ts';
import { tuboService } from '../tubo-contract.ts';
import { Assignments } from './assignments.ts';
import { AttemptCopies } from './attempt-copies.ts';
import { AttemptIdentities } from './attempt-identity.ts';
import { attemptIndexIn } from './attempt-index.ts';
import { AttemptTable, escapeFileName } from './attempt-table.ts';
import { BackgroundInstaller } from './background-installer.ts';
import type { BatchControl, BatchServices } from './batch.ts';
import { CallTurns } from './call-turns.ts';
import { Container } from './container.ts';
import { Containers } from './containers.ts';
import { openControlGroups } from './control-groups.ts';
import { readCoreLimits, watchCoreLimits } from './core-limits.ts';
import { probeAccessTimes } from './file-reads.ts';
import { LeavingMarker } from './leaving.ts';
import { removeLeftovers } from './leftovers.ts';
import { createLogAccess } from './log-access.ts';
import { recordLeaving, recordMembership } from './membership.ts';
import { NamedInputs } from './named-inputs.ts';
import { openGpus } from './open-gpus.ts';
import { createAttempts } from './ops/attempts.ts';
import { createKeepLogs } from './ops/keep-logs.ts';
import { createLog } from './ops/log.ts';
import { createTail } from './ops/tail.ts';
import { Packages } from './packages.ts';
import { reportAttempts } from './report-metrics.ts';
import { startRetentionSweeps } from './retention.ts';
import { missingIsolation, openSandbox, type Sandbox } from './sandbox.ts';
import { sourceLabels } from './source-labels.ts';
import { watchDisk } from './watch-disk.ts';
import { watchHealth } from './watch-health.ts';
import { enforceLimits } from './watch-use.ts';

export interface Tubo {
  readonly node: string;
  /** Address for Kuafu calls. */
  readonly address: string;
  runBatch(request: BatchRequest, control: BatchControl): Promise<BatchResult>;
  /** The id of its session in Nuwa, unless that is in jeopardy or has expired. */
  liveSession(): string | undefined;
  /** Reports the resources that services use on the node, so that FuxiMaster does not grant them to jobs. */
  leaveToServices(use: ServicesUsage): void;
  /**
   * Removes the node from the cluster for good. It accepts no new batches, and running ones may finish within `graceMs`. Then all containers end and
   * the node is unregistered. A repeated call, even after a restart, continues where the last one stopped.
   */
  leave(control: LeaveControl): Promise<void>;
  /** Accepts no more batches, and stops the running ones. Their programs may take their grace periods. */
  stopAttempts(): Promise<void>;
  /** Kills all containers, unregisters the node and closes. Safe to call twice. */
  stop(): Promise<void>;
}

export interface LeaveControl {
  graceMs: number;
  /** Called every second with the number of batches that are still running. */
  onWaiting(batches: number): void;
  /** Aborting stops the waiting, but the node keeps its leaving state. The next call continues. */
  signal: AbortSignal;
}

/** The default program directory, used if `FEITIAN_PROGRAMS` is not set. */
const EXAMPLES = fileURLToPath(new URL('../../../infra/examples', import.meta.url));

/** `firewall`: what sandboxed programs must not reach. */
export async function startTubo(
  config: RoleConfig,
  ports: {
    workflows: Pick<WorkflowPort, 'signal'>;
    firewall?: FirewallRules;
    log?: Logger;
    onCancel?: (batches: BatchSelector) => void;
  },
): Promise<Tubo> {
  const { cluster, node, isCompute } = config;
  const dataDir = resolve(config.dataDir);
  if (!node) throw new Error('role tubo needs a node');
  const log = ports.log ?? createLogger({ role: TUBO_SERVICE, node: node.id });
  const directories = {
    attempts: join(dataDir, 'attempts'),
    containers: join(dataDir, 'containers'),
    logs: join(dataDir, 'logs'),
    packages: join(dataDir, 'packages'),
  };
  const leaving = await LeavingMarker.open(dataDir);
  const leftovers = await removeLeftovers(directories.containers);
  if (leftovers > 0) log.warn({ leftovers }, 'containers.killed');
  for (const directory of Object.values(directories)) await mkdir(directory, { recursive: true });

  return runRole(config, { service: TUBO_SERVICE, instance: node.id, log }, async ({ nuwa, kuafu, openPangu, addCleanup }) => {
    const pangu = await openPangu();
    const table = new AttemptTable(attemptIndexIn(directories.attempts));
    const metrics = reportAttempts(table);
    addCleanup(() => metrics.stop());
    const mayRead = createLogAccess(table, config.cluster);
    const cancel = async (batches: BatchSelector): Promise<Record<string, never>> => {
      ports.onCancel?.(batches);
      return {};
    };
    const handlers = {
      cancelBatch: cancel,
      cancelRun: cancel,
      attempts: createAttempts(table, directories.logs, mayRead),
      log: createLog(directories.logs, mayRead),
      tail: createTail(table, directories.logs, mayRead),
    };
    const secrets = connectSecrets(kuafu, cluster);
    // It is set once the firewall is in force.
    let dialer: UserDialer | undefined;
    const dial: UserDialer['dial'] = (...target) =>
      dialer?.dial(...target) ?? Promise.reject(new Error('the node has no sandbox at present'));
    const outsideObjects = serveOutsideObjects(cluster, { secrets, caFile: config.caFile, ...(config.useSandbox && { dial }) });
    const storage = { pangu, objects: async () => connectObjects(kuafu, cluster, outsideObjectsClient(kuafu, cluster, node.id)) };
    const librariesDirectory = join(dataDir, 'libraries');
    const packages = new Packages(directories.packages, pangu, [librariesDirectory, directories.containers]);
    const ca = (): string =>
      [config.caFile, process.env.NODE_EXTRA_CA_CERTS].map((file) => tryOr(() => readFileSync(file!), '')).join('\n');
    const registries = new RegistryImages({ secrets, packages, dial, ca });
    addCleanup(() => registries.close());
    let sandbox: Sandbox | undefined;
    const images = implement(imagesService, {
      async resolve(wanted) {
        if (!sandbox?.hasNamespaces) throw new ImageError('NoSandbox', `it needs a node with a sandbox, and ${missingIsolation(sandbox)}`);
        return { digest: await registries.resolve(wanted) };
      },
    });
    const copies = isCompute ? new AttemptCopies({ cluster, node: node.id, logsDirectory: directories.logs, nuwa, kuafu, log }) : undefined;
    addCleanup(() => copies?.close());
    const failedCalls = new CallStore(directories.attempts, pangu, log, copies && ((call) => copies.sendCall(call)));
    const keepCopies = implement(attemptCopiesService, {
      keepLogs: createKeepLogs(table, directories.logs),
      keepCall: ({ call }) => failedCalls.write(call).then(() => ({})),
    });
    return {
      implementations: [
        implement(tuboService, handlers),
        outsideObjects,
        images,
        keepCopies,
        serveFailedCalls(failedCalls, storage, config.sharedDirectories ?? []),
      ],
      registration: 'own', // Tubo registers itself in Nuwa below, unless the node is leaving
      async begin({ address }) {
        const own = config.identity;
        // A job's module runs inside the runner, which therefore should not have a key that servers use.
        const { clientCertificateFile: clientFile } = config;
        const tls = clientFile ? { certificateFile: clientFile, keyFile: clientFile } : config.security?.tls;
        const identities = own && new AttemptIdentities({ own, cluster, pangu, nuwa, log });
        const health = new NodeHealth();
        const services: BatchServices = {
          pangu,
          workflows: ports.workflows,
          table,
          assignments: new Assignments({ pangu, secrets, host: hostOf(address), caFile: config.caFile }),
          namedInputs: new NamedInputs(packages, storage, config.sharedDirectories ?? []),
          failedCalls,
          turns: new CallTurns(nuwa, log),
          metrics,
          health,
          identities,
          copies,
          logsDirectory: directories.logs,
          log,
        };
        const programs = (process.env.FEITIAN_PROGRAMS ?? EXAMPLES).split(':').filter(Boolean);
        const gpus = deviceIds(config.resources?.virtual?.[GPU] ?? 0, process.env.CUDA_VISIBLE_DEVICES);
        const passed = { ...passedEnvironment(process.env), ...withoutDevices(gpus, process.env.CUDA_VISIBLE_DEVICES) };
        sandbox = config.useSandbox
          ? await openSandbox(dataDir, {
              paths: process.env.FEITIAN_BUILD ? [process.env.FEITIAN_BUILD] : [],
              sharedDirectories: [...programs, ...(config.sharedDirectories ?? [])],
              gpuGroups: gpus.length > 0 ? await openGpus(log) : [],
            })
          : undefined;
        const background = sandbox && new BackgroundInstaller(sandbox.backgroundUid);
        const libraries = new Libraries({ directory: librariesDirectory, pangu, nuwa, log, env: process.env, background });
        const rules = ports.firewall ?? { closed: [] };
        const firewall = sandbox && (await openUserFirewall({ directory: dataDir, users: sandbox.users, ...rules, log }));
        dialer = sandbox && new UserDialer(sandbox.users.first);
        const groups = sandbox && (await openControlGroups());
        if (sandbox) {
          log.info({ controlGroups: groups !== undefined }, 'fence.open');
          // Programs can write their own logs, but can't list the other logs.
          await chmod(directories.logs, 0o711);
          await chmod(directories.containers, 0o711);
          await chmod(directories.attempts, 0o700);
          await chmod(directories.packages, 0o700);
        }
        const accessTimes = await probeAccessTimes(directories.containers).catch(() => 'nothing' as const);
        if (accessTimes === 'nothing') log.warn({ directory: directories.containers }, 'access-times.missing');
        let created = 0;
        const containers: Containers = new Containers(
          (id) => {
            if (containers.limited().length === 0) for (const watch of watches) watch.wake();
            // The counter keeps directories unique: a container can be reused under another id, and its first id can then appear again.
            const directory = join(directories.containers, `${escapeFileName(id)}.${++created}`);
            const own = sandbox?.next(containers.users());
            const shared = {
              cluster,
              node: node.id,
              nuwa: currentServers(config.nuwa),
              tls,
              programs,
              sharedDirectories: config.sharedDirectories ?? [],
            };
            const env = { ...passed, ...toEnvironment({ ...shared, directory, ...(own ? { sandbox: own } : {}) }) };
            return new Container({
              directory,
              env,
              packages,
              images: { registries, librariesDirectory },
              libraries: { cache: libraries, logsDirectory: directories.logs },
              programs,
              accessTimes,
              ...(own ? { sandbox: own } : {}),
              ...(groups ? { groups } : {}),
            });
          },
          services,
          gpus,
          nuwa,
        );
        const inUse = (): Set<string> => new Set([...table.running().map(({ runId }) => escapeFileName(runId)), ...containers.images()]);
        const stopTidying = startRetentionSweeps(directories, inUse, (error) => log.warn({ error }, 'retention.failed'), libraries);
        const limited = () => [...containers.limited(), ...(background?.limited() ?? [])];
        const watches = [watchDisk(directories.containers, limited, log)];
        if (sandbox) watches.push(enforceLimits(limited, log));

        // Register last, because FuxiMaster grants containers on this node from then on.
        const {
          cpu,
          memoryMiB,
          virtual = {},
        } = config.resources ?? { cpu: availableParallelism(), memoryMiB: Math.floor(totalmem() / 2 ** 20 / 2) };
        const labels = {
          ...config.labels,
          ...NODE_LEVEL,
          ...(await sourceLabels()),
          ...(sandbox?.hasNamespaces ? SANDBOX_NODE_LABEL : {}),
          ...(isCompute ? COMPUTE_NODE_LABEL : {}),
        };
        const attributes = { cpu, memoryMiB, lendsCores: !sandbox, ...attributesOf(virtual, labels) };
        const coreLimits = await readCoreLimits();
        const info = {
          address,
          node: node.id,
          rack: node.rack,
          pid: process.pid,
          attributes: { ...attributes, ...attributesOfCores(coreLimits) },
        };
        let registration: Registration | undefined;
        if (leaving.on) {
          log.info({}, 'node.left'); // nothing to wait for: this Tubo removed leftover containers when it started
        } else {
          if (!isCompute) await recordMembership(nuwa, node);
          registration = await nuwa.register(TUBO_SERVICE, node.id, info);
        }
        const liveAttributes: { problem?: string; services?: ServicesUsage; leaving?: true } = {};
        const updateRegistration = (): void => {
          const { problem, services, ...flags } = liveAttributes;
          const more = { ...(problem === undefined ? {} : { problem }), ...(services ? attributesOfServices(services) : {}) };
          const updated = { ...info, attributes: { ...info.attributes, ...more, ...flags } };
          if (!leaving.on) registration?.update(updated).catch((error) => log.warn({ error }, 'registration.not-updated'));
        };
        const reportHealth = (problem: string | undefined): void => {
          log.warn({ problem: problem ?? 'none' }, 'node.health');
          liveAttributes.problem = problem;
          updateRegistration();
        };
        const reportCores = (limits: CoreLimits): void => {
          info.attributes = { ...attributes, ...attributesOfCores(limits) };
          updateRegistration();
        };
        watches.push(watchHealth(health, dataDir, log, reportHealth), watchCoreLimits(coreLimits, log, reportCores));
        const leavingReason = `${node.id} is leaving the cluster`;
        if (leaving.on) containers.refuse(leavingReason);
        const unregister = async (): Promise<void> => {
          await registration?.unregister();
          registration = undefined;
        };
        const leave = async ({ graceMs, onWaiting, signal }: LeaveControl): Promise<void> => {
          if (!leaving.on) log.info({ graceMs }, 'node.leaving');
          await leaving.begin();
          await recordLeaving(nuwa, node);
          containers.refuse(leavingReason);
          // First mark the node as leaving, so that no new containers are granted. Unregister it when the running batches have ended.
          await registration?.update({ ...info, attributes: { ...info.attributes, leaving: true } });
          await containers.idle(graceMs, onWaiting, signal);
          await unregister();
          await containers.stop('its node left the cluster');
          log.info({}, 'node.left');
        };

        addCleanup(async () => {
          await unregister().catch((error) => log.warn({ error }, 'unregister.failed'));
          await containers.stop('its Tubo is stopping');
          await libraries.close();
          dialer?.close();
          dialer = undefined;
          await firewall?.remove();
          await sandbox?.close();
          stopTidying();
          await Promise.all(watches.map((watch) => watch.stop()));
        });
        return {
          node: node.id,
          async runBatch(request: BatchRequest, control: BatchControl) {
            const { id, node: own } = request.container;
            if (own !== node.id) throw new FuxiError('UnknownContainer', `container ${id} is on ${own}, but this is ${node.id}`);
            return containers.run(request, control);
          },
          liveSession: () => (nuwa.session.state === 'live' ? nuwa.session.id : undefined),
          leaveToServices(services: ServicesUsage) {
            liveAttributes.services = services;
            updateRegistration();
          },
          leave,
          stopAttempts() {
            if (!isCompute) return containers.stop('its Tubo is stopping');
            // FuxiMaster must grant nothing here while the programs save their work.
            liveAttributes.leaving = true;
            updateRegistration();
            return containers.stop(leavingReason);
          },
        };
      },
    };
  });
}

function hostOf(address: string): string {
  const parsed = parseAddress(address);
  return 'host' in parsed ? parsed.host : '127.0.0.1';
}
