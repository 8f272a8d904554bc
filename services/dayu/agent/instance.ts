/**
 * Supervises one instance in Dayu's agent: the process of an application's role on this node. It is restarted when it ends, health-checked, and
 * registered in Nuwa only while healthy. Only `#step` changes its state (core/instance-state.ts); the events `well` and `ill` are check results.
 */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { backoffMs } from '../../base/backoff.ts';
import { messageOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { fileBytes } from '../../base/measure-disk.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { removeUntrusted } from '../../base/untrusted-files.ts';
import type { NuwaClient, ServiceInfo } from '../../nuwa/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { asUser } from '../../sandbox/client.ts';
import { FIREWALL_GROUP, SANDBOX_USER } from '../../sandbox/contract.ts';
import type { Instance } from '../agent-contract.ts';
import { type DayuCode, DayuError, type Deployment, isPipelineRole, type RoleDescriptor } from '../contract.ts';
import { builtInProblem } from '../core/built-in-roles.ts';
import { type InstanceEvent, type InstanceHealth, STARTING, stepInstance } from '../core/instance-state.ts';
import { numberIn } from '../core/instances.ts';
import { decryptSecrets } from '../secrets/secret-key.ts';
import { storageFailure } from '../storage-failure.ts';
import { instanceEnvironment, type NodeInfo } from './environment.ts';
import { checkHealth } from './health.ts';
import { InstanceVolumes } from './instance-volumes.ts';
import { logTail } from './log-file.ts';
import { logMask, rememberSecrets } from './log-secrets.ts';
import { memoryOfGroups } from './memory-use.ts';
import { untilRequestsDrained } from './open-requests.ts';
import type { ApplicationPaths } from './paths.ts';
import { choosePorts } from './ports.ts';
import { type ExecContext, type ProcessRun, startProcessRun } from './process-run.ts';
import type { ServiceSandbox } from './sandbox.ts';
import type { ServiceEntry } from './service-entry.ts';
import type { InstanceRecord } from './state-file.ts';
import { waitFor } from './wait-for.ts';

/** Checks are more frequent during a start, because a rollout waits for it. */
const STARTING_INTERVAL_MS = 100;
const MEMORY_INTERVAL_MS = 500;
/** Delays before restarts after a crash: short at first, because the crash may be a single event, then longer. */
const RESTART = { firstMs: 500, maxMs: 30_000 };
/** After this run time a crash does not count as a failed start, and the restart delays begin again with the shortest. */
const STABLE_RUN_MS = 60_000;
/** Time limit for deregistering an instance from Nuwa. If Nuwa is down longer than a session lasts, the entry expires anyway. */
const DEREGISTER_MS = 5_000;
/** Least time for in-flight requests before SIGTERM, at which most web servers abort them. Many clients and proxies would wait no longer anyway. */
const REQUESTS_MS_MIN = 30_000;
/** Shorter time limits for when Tubo is shutting down, which has ten seconds in total. The AbortSignal `hurry` announces that shutdown. */
const HURRIED = { leaveMs: 1_000, drainMs: 500, graceMs: 4_000 };

export interface InstanceServices {
  nodeInfo: NodeInfo & { rack: string /** Host name or address of the node's instances. */; host: string };
  paths: ApplicationPaths;
  sandbox: ServiceSandbox | undefined;
  nuwa: NuwaClient;
  pangu: PanguClient;
  /** The instance's entry in Nuwa's service registry. Absent for roles without ports, because nothing can call them. */
  entry?: ServiceEntry;
  /** Saves the record that the agent needs after a restart; undefined deletes it when the instance has ended. Errors: those of the disk. */
  record(record: InstanceRecord | undefined): Promise<void>;
  onChange(): void;
  onRestart(): void;
  log: Logger;
}

export interface InstanceName {
  name: string;
  role: string;
  tmp: string;
}

export interface Adopted {
  run: ProcessRun;
  record: InstanceRecord;
  /** The instance is deregistered from Nuwa and only drains its requests. */
  isLeaving?: boolean;
}

/** State of an instance inherited from the previous agent. */
export interface InheritedState {
  /** A process that still runs. */
  adopted?: Adopted | undefined;
  /** If the process has ended: the restart count, including this restart. */
  restarts: number;
}

export class RoleInstance {
  readonly name: string;
  readonly role: string;
  readonly deployment: Deployment;
  readonly descriptor: RoleDescriptor;
  /** How often the process has exited unexpectedly under this agent. */
  exitCount = 0;
  readonly #services: InstanceServices;
  readonly #stopping = new AbortController();
  readonly #volumes: InstanceVolumes | undefined;
  #record: InstanceRecord;
  #health: InstanceHealth;
  #isPrimary = false;
  #logTail = '';
  #run: ProcessRun | undefined;
  /** Pending while a process is being started. */
  #pendingStart: Promise<unknown> = Promise.resolve();
  #deregistered: Promise<void> | undefined;
  /** Whether this agent or the previous one may have registered the stopping instance in Nuwa, so that callers need time to notice. */
  #mayHaveCallers = false;
  /** Whether routers may still have requests in flight to the stopping instance, and can report them through Nuwa. */
  #mayHaveRequests = false;
  #lastWrite: Promise<void> = Promise.resolve();
  readonly #supervision: Promise<void>;
  #stopped: Promise<void> | undefined;

  constructor(
    { name, role, tmp }: InstanceName,
    deployment: Deployment,
    services: InstanceServices,
    { adopted, restarts }: InheritedState,
  ) {
    this.name = name;
    this.role = role;
    this.deployment = deployment;
    this.#services = services;
    this.descriptor = deployment.release.descriptor.roles[role]!;
    this.#record = adopted?.record ?? {
      id: '',
      deployment,
      ports: {},
      startedAtMs: Date.now(),
      restarts,
      healthy: false,
      logFrom: 0,
      tmp,
    };
    this.#health = STARTING;
    this.#volumes = this.#createVolumes();
    this.#run = adopted?.run;
    if (adopted?.isLeaving) {
      this.#mayHaveCallers = true;
      this.#mayHaveRequests = true;
    } else if (adopted?.record.healthy) this.#step({ kind: 'well' });
    this.#supervision = this.#supervise(adopted?.run);
  }

  get resources(): RoleDescriptor['resources'] {
    return this.descriptor.resources;
  }

  /**
   * Whether a successor may start while this instance drains, so that one slow request does not hold up all others. Volumes and fixed ports belong to
   * one process at a time, and a process without ports may be a singleton.
   */
  get canOverlap(): boolean {
    const ports = Object.values(this.descriptor.ports);
    const hasServed = this.state === 'healthy' || this.state === 'unhealthy';
    return hasServed && ports.length > 0 && ports.every((port) => port === 0) && !this.#volumes;
  }

  get tmp(): string {
    return this.#record.tmp ?? this.name;
  }

  get startedAtMs(): number {
    return this.#record.startedAtMs;
  }

  get state(): Instance['state'] {
    return this.#health.state;
  }

  /** Healthy and, if it has ports, registered in Nuwa. */
  get isServing(): boolean {
    return this.state === 'healthy' && (this.#services.entry?.isRegistered ?? true);
  }

  /** Whether the instance has failed, is unhealthy or has crashed while starting, so that a redeploy should restart it. */
  get isTroubled(): boolean {
    return this.state === 'failed' || this.state === 'unhealthy' || (this.state === 'starting' && this.#record.restarts > 0);
  }

  /** Whether the process dates from before the node's sandbox was turned on. */
  get lacksSandbox(): boolean {
    return this.#services.sandbox !== undefined && this.#run !== undefined && !this.#record.hasSandbox;
  }

  /** Resolves when the current state is saved, so that it survives a restart of the agent. */
  get saved(): Promise<void> {
    return this.#lastWrite;
  }

  toInstance(): Instance {
    const { release } = this.deployment;
    const message = this.#health.message && withTail(this.#health.message, this.#logTail);
    const number = numberIn(this.name);
    return {
      application: release.application,
      role: this.role,
      ...(number === undefined ? {} : { number }),
      node: this.#services.nodeInfo.node,
      version: release.version,
      state: this.state,
      ...(this.#run ? { pid: this.#run.pid } : {}),
      ports: this.#record.ports,
      startedAtMs: this.#record.startedAtMs,
      restarts: this.#record.restarts,
      ...(message ? { message } : {}),
    };
  }

  /** Prepares a command to run like the instance's own. Errors: StartFailed, those of `decryptSecrets`. */
  async execContext(command: readonly string[]): Promise<ExecContext> {
    const { paths, sandbox } = this.#services;
    const { application, digest } = this.deployment.release;
    if (sandbox && this.descriptor.builtIn)
      throw new DayuError('StartFailed', `${application} is a part of Feitian with the node's key, so no command may run in it`);
    const launch = { command, env: await this.#environment() };
    return { cwd: paths.release(digest), ...(sandbox ? asUser(launch, await sandbox.userOf(application), paths.tmp(this.tmp)) : launch) };
  }

  /** Creates an error such as `Unhealthy: web of hello 1.2.0 on node-1: GET /healthz answered 503`, followed by the end of the log. */
  async failure(code: DayuCode, why = this.#health.message ?? `it is ${this.state}`): Promise<DayuError> {
    const { application, version } = this.deployment.release;
    const { node } = this.#services.nodeInfo;
    const log = await this.#readTail();
    const message = withTail(`${this.name} of ${application} ${version} on ${node}: ${why}`, log);
    return new DayuError(code, message, { details: { application, role: this.role, version, node, log } });
  }

  /** The first part of `stop`: removes the instance from Nuwa, so that it gets no new requests. */
  leave(hurry: AbortSignal): Promise<void> {
    this.#deregistered ??= this.#leave(hurry);
    return this.#deregistered;
  }

  /** Deregisters, waits for callers to notice and get their replies, sends SIGTERM, later SIGKILL. Resolves when the process group is gone. */
  stop(hurry: AbortSignal): Promise<void> {
    this.#stopped ??= this.#stop(hurry);
    return this.#stopped;
  }

  /** Leaves the process running, and registered in Nuwa if it is healthy, so that the next agent can adopt it. */
  async detach(hurry: AbortSignal): Promise<void> {
    this.#stopping.abort();
    await this.#pendingStart;
    await this.#lastWrite;
    const { entry } = this.#services;
    if (entry) await waitFor(entry.detach(), { ms: DEREGISTER_MS, hurry, hurriedMs: DEREGISTER_MS });
  }

  async #leave(hurry: AbortSignal): Promise<void> {
    const { entry } = this.#services;
    // Copy the volumes while the instance still serves, so that the downtime covers only the copy of later changes.
    if (this.state === 'healthy' && !hurry.aborted) await this.#volumes?.copy(hurry);
    this.#mayHaveCallers ||= entry !== undefined && this.state === 'healthy';
    this.#mayHaveRequests ||= this.canOverlap;
    this.#step({ kind: 'stop' });
    this.#stopping.abort();
    await this.#pendingStart;
    // If Nuwa is unreachable, routers cannot report their in-flight requests.
    if (entry && !(await waitFor(entry.leave({ isEnding: true }), { ms: DEREGISTER_MS, hurry, hurriedMs: HURRIED.leaveMs })))
      this.#mayHaveRequests = false;
  }

  async #stop(hurry: AbortSignal): Promise<void> {
    const { log } = this.#services;
    await this.leave(hurry);
    const run = this.#run;
    if (run) {
      const { drainMs, stopGraceMs } = this.descriptor;
      if (this.#mayHaveCallers) await waitFor(run.ended, { ms: drainMs, hurry, hurriedMs: HURRIED.drainMs });
      if (this.#mayHaveRequests && !hurry.aborted) await this.#finishRequests(run, hurry);
      await run.signal('SIGTERM');
      if (!(await waitFor(run.ended, { ms: stopGraceMs, hurry, hurriedMs: HURRIED.graceMs }))) {
        log.warn({ pid: run.pid, stopGraceMs }, 'instance.killed_after_grace');
        await run.signal('SIGKILL');
      }
      await run.ended;
    }
    await this.#supervision;
    await this.#volumes?.close(hurry);
    await this.#write(undefined);
    log.info({ pid: run?.pid }, 'instance.stopped');
  }

  /** Waits, up to a limit, until routers report no more requests in flight to this instance. */
  async #finishRequests(run: ProcessRun, hurry: AbortSignal): Promise<void> {
    const { nuwa, nodeInfo, log } = this.#services;
    const { pid } = run;
    const ms = Math.max(this.descriptor.stopGraceMs, REQUESTS_MS_MIN);
    const over = new AbortController();
    const address = { host: nodeInfo.host, port: Object.values(this.#record.ports)[0]! };
    const answered = untilRequestsDrained(nuwa, address, over.signal).catch((error) =>
      log.warn({ error, pid }, 'instance.requests_unknown'),
    );
    if (!(await waitFor(Promise.race([answered, run.ended]), { ms, hurry, hurriedMs: 0 }))) log.warn({ pid, ms }, 'instance.requests_cut');
    over.abort();
  }

  async #supervise(adopted: ProcessRun | undefined): Promise<void> {
    const stopSignal = this.#stopping.signal;
    let run = adopted;
    for (let failures = 0; !stopSignal.aborted; ) {
      const beganMs = performance.now();
      const how = run ? await this.#watch(run) : await this.#begin();
      if (stopSignal.aborted) return;
      if (typeof how !== 'string') {
        run = how;
        continue;
      }
      run = undefined;
      failures = performance.now() - beganMs > STABLE_RUN_MS ? 1 : failures + 1;
      await this.#becomeFailed(how);
      await pause(backoffMs(failures, systemRandom, RESTART), stopSignal);
      if (stopSignal.aborted) return;
      this.#record = { ...this.#record, restarts: this.#record.restarts + 1 };
      this.#services.onRestart();
      this.#step({ kind: 'started' });
    }
  }

  /** Starts a process, and lets `leave` and `detach` wait for that. @returns the new process, or why it could not be started */
  async #begin(): Promise<ProcessRun | string> {
    const beginning = this.#start().catch((error) => `could not be started: ${messageOf(error)}`);
    this.#pendingStart = beginning;
    return await beginning;
  }

  async #start(): Promise<ProcessRun | string> {
    const { paths, sandbox, log } = this.#services;
    const { name, deployment } = this;
    const problem = sandbox && builtInProblem(deployment);
    if (problem) return `is refused: ${problem}`;
    const [tmp, file, pidFile] = [paths.tmp(this.tmp), paths.log(name), paths.pidFile(name)];
    const volume = await this.#volumes?.open(this.#stopping.signal);
    const ports = await choosePorts(this.descriptor.ports, this.descriptor.builtIn);
    const { restarts } = this.#record;
    const logFrom = await fileBytes(file);
    const nodeInfo = { id: newId(), deployment, ports, startedAtMs: Date.now(), restarts, healthy: false, logFrom, tmp: this.tmp };
    this.#record = { ...nodeInfo, ...(sandbox ? { hasSandbox: true } : {}), ...(volume === undefined ? {} : { volume }) };
    await this.#services.record(this.#record).catch((error) => {
      throw storageFailure(error, 'save the record of the new process');
    });
    await removeUntrusted(tmp);
    await mkdir(tmp, { recursive: true });
    const context = this.descriptor.builtIn ? await this.#prepareBuiltIn() : await this.#prepareProgram();
    await rememberSecrets(paths, deployment).catch((error) => {
      throw storageFailure(error, 'save which secrets to mask in the log');
    });
    if (this.#stopping.signal.aborted) return 'was stopped';
    this.#isPrimary = false;
    const run = await startProcessRun({ ...context, log: file, pidFile });
    this.#run = run;
    this.#killIfVolumesLost();
    this.#record = { ...this.#record, pid: run.pid, startTime: run.startTime };
    log.info({ pid: run.pid, ports, restarts }, 'instance.started');
    await this.#write(this.#record);
    this.#services.onChange();
    return run;
  }

  async #prepareProgram(): Promise<ExecContext> {
    const { paths, sandbox } = this.#services;
    const { application, digest } = this.deployment.release;
    const directories = [paths.release(digest), paths.tmp(this.tmp), ...Object.values(this.#volumeVariables())];
    await sandbox?.prepare(application, { directories, log: paths.log(this.name) });
    return await this.execContext(this.descriptor.command);
  }

  /** A built-in role stays root, so it must not work in a directory that a user has filled. It sandboxes users' code itself. */
  async #prepareBuiltIn(): Promise<ExecContext> {
    const { paths, sandbox, nodeInfo } = this.#services;
    const { application, digest } = this.deployment.release;
    const command = [...(nodeInfo.builtIn?.command ?? []), ...this.descriptor.command];
    const env = await this.#environment();
    if (!sandbox) return { command, cwd: paths.release(digest), env };
    if (!isPipelineRole(this.descriptor)) return { command, cwd: '/', env: { ...env, [FIREWALL_GROUP]: `${sandbox.firewallGroup}` } };
    const tmp = join(paths.tmp(this.tmp), 'workers');
    await mkdir(tmp);
    await sandbox.prepare(application, { directories: [tmp], log: paths.log(this.name) });
    return { command, cwd: '/', env: { ...env, [SANDBOX_USER]: JSON.stringify({ ...(await sandbox.userOf(application)), tmp }) } };
  }

  /** Checks the process until it ends. @returns how it ended. */
  async #watch(run: ProcessRun): Promise<string> {
    const over = new AbortController();
    const watchSignal = AbortSignal.any([over.signal, this.#stopping.signal]);
    const checking = this.#check(run, watchSignal);
    const limiting = this.#limitMemory(run, watchSignal);
    const { volume } = this.#record;
    const resuming = volume === undefined ? undefined : this.#volumes?.resume(volume, watchSignal);
    const how = await run.ended;
    over.abort();
    const [memoryKill, healthKill] = await Promise.all([limiting, checking, resuming]);
    this.#run = undefined;
    return this.#volumes?.lostWhy ?? memoryKill ?? healthKill ?? how;
  }

  /** Kills the process if it uses more than `memoryMaxMiB`. @returns the reason, if it was killed */
  async #limitMemory(run: ProcessRun, stopSignal: AbortSignal): Promise<string | undefined> {
    const { memoryMaxMiB } = this.descriptor.resources;
    while (memoryMaxMiB !== undefined && !stopSignal.aborted) {
      const usedMiB = (await memoryOfGroups([run.pid])).get(run.pid)!;
      if (usedMiB > memoryMaxMiB) {
        await run.signal('SIGKILL');
        return `was killed, because it used ${Math.round(usedMiB)} MiB, and "resources.memoryMaxMiB" is ${memoryMaxMiB}`;
      }
      await pause(MEMORY_INTERVAL_MS, stopSignal);
    }
    return undefined;
  }

  #createVolumes(): InstanceVolumes | undefined {
    const { volumes = {} } = this.descriptor;
    if (Object.keys(volumes).length === 0) return undefined;
    const { nodeInfo, paths, nuwa, pangu, log } = this.#services;
    const { application } = this.deployment.release;
    const onWait = (why: string): void => {
      const message = `waits for ${why}`;
      if (this.state === 'starting' && this.#health.message !== message) this.#step({ kind: 'ill', why: message });
    };
    const onLost = (): void => this.#killIfVolumesLost();
    const identity = { application, role: this.role, instance: this.name, node: nodeInfo.node, root: paths.volumes(this.role) };
    return new InstanceVolumes({ ...identity, volumes, nuwa, pangu, onWait, onLost, log });
  }

  /** Kills the process at once if its volumes were lost, because further writes would vanish without its callers knowing. */
  #killIfVolumesLost(): void {
    if (this.#volumes?.lostWhy !== undefined) void this.#run?.signal('SIGKILL');
  }

  /** Runs the health checks. @returns the reason, if the process was killed because of `health.killAfterMs` */
  async #check(run: ProcessRun, stopSignal: AbortSignal): Promise<string | undefined> {
    const { health, primary } = this.descriptor;
    const context = { ports: this.#record.ports, execContext: (command: readonly string[]) => this.execContext(command), killAfterMs: 0 };
    const hasCheck = health.http ?? health.tcp ?? health.command;
    let healthyAtMs = this.state === 'healthy' ? performance.now() : undefined;
    for (let first = true; !stopSignal.aborted; first = false) {
      // Without a health check, a process counts as healthy if it did not crash within the first interval.
      if (!first || !hasCheck) await pause(this.#intervalMs(hasCheck !== undefined), stopSignal);
      if (stopSignal.aborted) return;
      const why = await checkHealth(health, context, stopSignal);
      if (primary && why === undefined) {
        const isPrimary =
          (await checkHealth({ ...health, http: primary, tcp: undefined, command: undefined }, context, stopSignal)) === undefined;
        if (isPrimary !== this.#isPrimary && !stopSignal.aborted) this.#becomePrimary(isPrimary);
      }
      if (stopSignal.aborted) return;
      this.#step(why === undefined ? { kind: 'well' } : { kind: 'ill', why });
      if (!hasCheck && !primary) return;
      const killAfterMs = Math.max(health.killAfterMs ?? Number.POSITIVE_INFINITY, context.killAfterMs);
      if (why === undefined) healthyAtMs = performance.now();
      else if (healthyAtMs !== undefined && performance.now() - healthyAtMs > killAfterMs) {
        await run.signal('SIGKILL');
        return `was killed, because it passed no health check for ${killAfterMs} ms: ${why}`;
      }
    }
  }

  #intervalMs(hasCheck: boolean): number {
    const { intervalMs } = this.descriptor.health;
    return hasCheck && this.state === 'starting' ? Math.min(STARTING_INTERVAL_MS, intervalMs) : intervalMs;
  }

  async #becomeFailed(how: string): Promise<void> {
    this.#logTail = await this.#readTail();
    this.exitCount++;
    if (!this.#stopping.signal.aborted) this.#step({ kind: 'ended', how });
  }

  #step(event: InstanceEvent): void {
    const before = this.#health;
    this.#health = stepInstance(before, event, this.descriptor.health.failuresMax);
    const { state, message } = this.#health;
    if (state !== before.state) {
      const { entry, log } = this.#services;
      log.info({ pid: this.#run?.pid, from: before.state, why: message }, `instance.${state}`);
      void (state === 'healthy' ? entry?.enter(this.#serviceInfo()) : entry?.leave({ isEnding: state === 'stopping' }));
      if (state === 'unhealthy') void this.#readTail().then((tail) => (this.#logTail = tail));
      const healthy = state === 'healthy';
      if (healthy !== this.#record.healthy && state !== 'stopping') {
        this.#record = { ...this.#record, healthy };
        void this.#write(this.#record);
      }
    }
    this.#services.onChange();
  }

  #becomePrimary(isPrimary: boolean): void {
    this.#isPrimary = isPrimary;
    this.#services.log.info({ pid: this.#run?.pid, isPrimary }, 'instance.primary');
    if (this.state === 'healthy') void this.#services.entry?.enter(this.#serviceInfo());
  }

  #serviceInfo(): ServiceInfo {
    const { ports } = this.#record;
    const { application, version } = this.deployment.release;
    const { node, rack, host } = this.#services.nodeInfo;
    const named = Object.fromEntries(Object.entries(ports).map(([name, port]) => [`port_${name}`, port]));
    return {
      address: `tcp://${host}:${Object.values(ports)[0]}`,
      node,
      rack,
      ...(this.#run ? { pid: this.#run.pid } : {}),
      attributes: { application, role: this.role, version, ...(this.descriptor.primary ? { primary: this.#isPrimary } : {}), ...named },
    };
  }

  #volumeVariables(): Record<string, string> {
    const { volume } = this.#record;
    return volume === undefined ? {} : (this.#volumes?.variables(volume) ?? {});
  }

  async #environment(): Promise<Record<string, string>> {
    const { paths, nodeInfo, nuwa, sandbox } = this.#services;
    const { role, deployment } = this;
    const { id, ports } = this.#record;
    const volumes = this.#volumeVariables();
    const secrets = await decryptSecrets(deployment, { nuwa, keyFile: paths.secretKeyFile });
    return instanceEnvironment(
      { id, role, deployment, ports, tmp: paths.tmp(this.tmp), secrets, volumes, hasSandbox: sandbox !== undefined },
      nodeInfo,
    );
  }

  /** Empty if the secrets to mask cannot be read. */
  async #readTail(): Promise<string> {
    const { paths } = this.#services;
    const mask = await logMask(paths, this.deployment.release.application).catch(() => undefined);
    return mask ? await logTail(paths.log(this.name), this.#record.logFrom, mask) : '';
  }

  /** Saves the record. Errors are only logged, because a missing record can be recovered from the pid file or the next health checks. */
  #write(record: InstanceRecord | undefined): Promise<void> {
    this.#lastWrite = this.#services.record(record).catch((error) => this.#services.log.warn({ error }, 'instance.not_written_down'));
    return this.#lastWrite;
  }
}

function withTail(what: string, tail: string): string {
  return tail === '' ? what : `${what}\nend of its log:\n${tail}`;
}
