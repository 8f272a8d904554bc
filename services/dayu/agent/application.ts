/**
 * One application in a node's agent. A request first writes the desired deployment (release and configuration) to disk, then waits until `#converge`
 * has made the node match it. So the node reaches the last saved deployment even if the agent dies or the request is cancelled.
 */

import { mkdir } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from '../../base/log.ts';
import { killProcessGroup } from '../../base/process.ts';
import { removeUntrusted } from '../../base/untrusted-files.ts';
import { orAborted } from '../../base/within.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { DayuControl, DeployOptions, Instance, LogMark, ObserveOptions } from '../agent-contract.ts';
import { DayuError, type Deployment, type RoleDescriptor } from '../contract.ts';
import { builtInProblem } from '../core/built-in-roles.ts';
import { instanceNames, roleIn } from '../core/instances.ts';
import { storageFailure } from '../storage-failure.ts';
import type { Changes } from './changes.ts';
import type { Adopted, InheritedState, InstanceName, RoleInstance } from './instance.ts';
import { LOG_BYTES_MAX, rotateLog } from './log-file.ts';
import { LogMarks, readMarks } from './log-marks.ts';
import { rememberSecrets } from './log-secrets.ts';
import type { ApplicationPaths } from './paths.ts';
import { probePages } from './probe-page.ts';
import { findProcessRun } from './process-run.ts';
import { ensureRelease, removeReleasesExcept } from './releases.ts';
import { RequestQueue } from './request-queue.ts';
import type { ServiceSandbox } from './sandbox.ts';
import { type ApplicationState, type InstanceRecord, StateFile } from './state-file.ts';
import { watchResponses } from './watch-answers.ts';

export interface ApplicationOptions {
  application: string;
  node: string;
  paths: ApplicationPaths;
  pangu: PanguClient;
  sandbox: ServiceSandbox | undefined;
  /** Creates an instance. The callback `record` saves the instance's state, which the agent needs after a restart. */
  createInstance(
    name: InstanceName,
    deployment: Deployment,
    record: (record: InstanceRecord | undefined) => Promise<void>,
    inherited: InheritedState,
  ): RoleInstance;
  nuwa: Pick<NuwaClient, 'present' | 'list'>;
  /** Removes the entry in Nuwa that a previous agent left for an instance, if there is one. */
  removeEntry(name: string): Promise<void>;
  /** Notified of every change of an instance. */
  changes: Changes;
  /** Aborts when the node is stopping, which shortens the waits for instances to drain and exit. */
  hurry: AbortSignal;
  log: Logger;
}

/** After an agent restart, stopped instances get this long to start again before `observe` evaluates them. */
const RESUME_GRACE_MS = 30_000;

/** A replaced instance normally stops before its successor starts. If it `canOverlap`, it drains its requests while the successor starts. */
export class Application {
  readonly paths: ApplicationPaths;
  readonly #options: ApplicationOptions;
  readonly #file: StateFile;
  readonly #requests: RequestQueue;
  readonly #instances = new Map<string, RoleInstance>();
  /** Instances that are draining their requests while their successor of the same name runs. */
  readonly #leaving = new Map<string, RoleInstance>();
  /** Restart counts of instances whose process ended while no agent ran, for example in a reboot of the host. */
  readonly #restarts = new Map<string, number>();
  readonly #logMarks = new Map<string, LogMarks>();
  #state: ApplicationState = { instances: {} };
  #converging: Promise<void> = Promise.resolve();
  readonly #stopping = new AbortController();

  constructor(options: ApplicationOptions) {
    this.#options = options;
    this.paths = options.paths;
    this.#file = new StateFile(options.paths.stateFile);
    this.#requests = new RequestQueue(options.application);
  }

  /** Adopts the instances that a previous agent left running, and continues from the saved state. */
  async resume(state: ApplicationState): Promise<void> {
    this.#state = state;
    const { log, paths } = this.#options;
    for (const [name, record] of Object.entries(state.instances)) {
      // An older version may have started this process.
      await rememberSecrets(paths, record.deployment).catch((error) => log.warn({ name, error }, 'instance.secrets_not_saved'));
      const run = await findProcessRun(record, paths.pidFile(name));
      log.info(
        { name, pid: run?.pid ?? record.pid, version: record.deployment.release.version },
        run ? 'instance.adopted' : 'instance.gone',
      );
      if (run) this.#instances.set(name, this.#create(name, record.deployment, { run, record }));
      else await this.#forget(name, record);
    }
    for (const [name, record] of Object.entries(state.leaving ?? {})) {
      const run = await findProcessRun(record, paths.pidFile(name));
      if (run) this.#stopInBackground(name, this.#create(name, record.deployment, { run, record, isLeaving: true }));
      else await killRemainingGroup(record);
    }
    this.#converge({ repair: false }).catch((error) => log.error({ error }, 'application.not_converged'));
  }

  /** The desired deployment; undefined after a removal. */
  get desired(): Deployment | undefined {
    return this.#state.desired;
  }

  list(): Instance[] {
    return [...this.#instances.values()].map((instance) => instance.toInstance());
  }

  instance(name: string): RoleInstance | undefined {
    return this.#instances.get(name);
  }

  uses(): RoleDescriptor['resources'][] {
    return [...this.#instances.values()].map((instance) => instance.resources);
  }

  /** Runs this deployment and waits until its instances serve. With `page`, it also probes that path on them over HTTP. */
  async deploy(
    deployment: Deployment,
    { signal, heartbeat, healthyWithinMs, startedBeforeMs = 0, page }: DayuControl & DeployOptions,
  ): Promise<Instance[]> {
    const { application, version } = deployment.release;
    const { sandbox } = this.#options;
    const problem = sandbox && builtInProblem(deployment);
    if (problem) throw new DayuError('InvalidDescriptor', `${application} ${version} is refused: ${problem}`);
    return this.#requests.run(AbortSignal.any([signal, this.#stopping.signal]), async (callSignal) => {
      heartbeat(`fetching ${application} ${version}`);
      if (sandbox) await mkdir(this.paths.root, { recursive: true, mode: 0o710 });
      await ensureRelease(this.#options.pangu, this.paths, deployment.release, callSignal);
      const { desired, previous } = this.#state;
      if (!isDeepStrictEqual(desired, deployment)) {
        const previousDigest = desired && desired.release.digest !== deployment.release.digest ? desired.release.digest : previous;
        await this.#saveDesired({ desired: deployment, previous: previousDigest });
      }
      heartbeat(`starting ${application} ${version}`);
      await orAborted(this.#converge({ repair: true, startedBeforeMs }), callSignal);
      heartbeat(`waiting until ${application} ${version} is healthy`);
      await this.#untilServing(healthyWithinMs, callSignal);
      if (page) await probePages([...this.#instances.values()], { path: page.path, withinMs: healthyWithinMs, signal: callSignal });
      heartbeat(`waiting until the instances of ${application} before have answered their requests`);
      await orAborted(this.#untilDrained(), callSignal);
      await removeReleasesExcept(this.paths, [deployment.release.digest, ...(this.#state.previous ? [this.#state.previous] : [])]);
      return this.list();
    });
  }

  async remove({ signal, heartbeat }: DayuControl): Promise<void> {
    return this.#requests.run(AbortSignal.any([signal, this.#stopping.signal]), async (callSignal) => {
      heartbeat(`stopping ${this.#options.application}`);
      if (this.#state.desired) await this.#saveDesired({ desired: undefined, previous: undefined });
      await orAborted(this.#converge({ repair: false }), callSignal);
      await orAborted(this.#untilDrained(), callSignal);
      await this.#options.sandbox?.kill(this.#options.application);
      // Keep the logs for later investigation.
      const { releases, run, temporary } = this.paths;
      for (const path of [releases, run, temporary]) await removeUntrusted(path);
    });
  }

  async observe({ signal: callSignal, heartbeat, ms, rolloutMs }: DayuControl & ObserveOptions): Promise<Instance[]> {
    const { changes, application, node } = this.#options;
    const signal = AbortSignal.any([callSignal, this.#stopping.signal]);
    heartbeat(`watching ${application}`);
    await this.#converging;
    const all = (): RoleInstance[] => [...this.#instances.values()];
    const isRestarting = ({ state, exitCount: ends }: RoleInstance): boolean => state === 'starting' && ends === 0;
    // Wait for instances that the agent is restarting after its own restart.
    await changes.until(() => (all().some(isRestarting) ? undefined : true), { signal, withinMs: RESUME_GRACE_MS });
    if (all().length === 0) throw new DayuError('Unhealthy', `no instance of ${application} is running on ${node}`);
    const stopWatching = new AbortController();
    const watching = AbortSignal.any([signal, stopWatching.signal]);
    const comparingResponses = watchResponses(this.#options.nuwa, all(), { rolloutMs, baked: watching, signal });
    const responsesWorse = comparingResponses.then((verdicts) =>
      verdicts.some(({ failure }) => failure) ? undefined : new Promise<never>(() => {}),
    );
    const checking = changes.until(() => all().find(({ state }) => state !== 'healthy'), { signal: watching, withinMs: ms });
    const unhealthy = await Promise.race([checking, responsesWorse]).finally(() => stopWatching.abort());
    if (unhealthy) throw await unhealthy.failure('Unhealthy');
    const verdicts = await orAborted(comparingResponses, signal);
    const bad = verdicts.find(({ failure }) => failure);
    if (bad)
      throw await all()
        .find(({ role }) => role === bad.role)!
        .failure('Unhealthy', bad.failure);
    return this.list().map((instance) => {
      const answers = verdicts.find(({ role }) => role === instance.role)?.text;
      return answers === undefined ? instance : { ...instance, answers };
    });
  }

  /** Stops the instances, but keeps them in the saved state, so that they start again with the agent. */
  async stop(): Promise<void> {
    await this.#refuseRequests();
    await Promise.all([...this.#instances.values()].map((instance) => instance.stop(this.#options.hurry)));
    await this.#untilDrained();
    if (this.#state.desired) await this.#options.sandbox?.kill(this.#options.application);
  }

  /** Leaves the instances running for the next agent. */
  async detach(): Promise<void> {
    await this.#refuseRequests();
    const { hurry, log } = this.#options;
    const detach = async (instance: RoleInstance): Promise<void> => {
      await instance.detach(hurry).catch((error) => log.warn({ error, name: instance.name }, 'instance.entry_not_left'));
    };
    await Promise.all([...[...this.#instances.values()].map(detach), this.#untilDrained()]);
  }

  /** Updates the log marks (which version wrote which bytes, and when) and rotates long logs. Call this every second. */
  async tendLogs(): Promise<void> {
    for (const name of this.#logMarks.keys()) {
      const end = (await this.marksOf(name)).at(-1)?.end ?? 0;
      if (end > LOG_BYTES_MAX && (await rotateLog(this.paths.log(name), LOG_BYTES_MAX))) await this.marksOf(name);
      if (!this.#instances.has(name) && !this.#leaving.has(name)) {
        const marks = this.#logMarks.get(name);
        this.#logMarks.delete(name);
        await marks?.mark([]);
      }
    }
  }

  /** Returns the marks of an instance's log, up to its current end. */
  async marksOf(name: string): Promise<LogMark[]> {
    const running = [this.#leaving.get(name), this.#instances.get(name)].flatMap((each) => each?.deployment.release.version ?? []);
    return await (this.#logMarks.get(name)?.mark(running) ?? readMarks(this.paths.log(name)));
  }

  #noteWriter(name: string, { release }: Deployment): void {
    if (!this.#logMarks.has(name)) this.#logMarks.set(name, new LogMarks(this.paths.log(name)));
    this.#logMarks.get(name)!.add(release.version);
  }

  async #refuseRequests(): Promise<void> {
    const reason = new Error(`the agent of ${this.#options.node} is stopping`);
    this.#stopping.abort(reason);
    await this.#requests.abort(reason);
    await this.#converging;
  }

  /** Makes the node match the saved state: stops unwanted instances, then starts missing ones. `repair`: also restarts unhealthy ones. */
  #converge(how: { repair: boolean; startedBeforeMs?: number }): Promise<void> {
    const converging = this.#converging.then(async () => {
      const { desired } = this.#state;
      // An instance keeps running if only the instance count changes.
      const { instances, ...deployment } = desired ?? {};
      const names = desired ? instanceNames(desired.release.descriptor, instances) : [];
      const old = [...this.#instances.values()].filter(
        (instance) =>
          !names.includes(instance.name) ||
          !isDeepStrictEqual(instance.deployment, deployment) ||
          instance.lacksSandbox ||
          (how.repair && instance.isTroubled) ||
          instance.startedAtMs < (how.startedBeforeMs ?? 0),
      );
      await Promise.all(
        old.map(async (instance) => {
          const { hurry } = this.#options;
          const { name } = instance;
          if (instance.canOverlap) {
            await this.#leaving.get(name)?.stop(hurry); // at most two processes per instance name
            await instance.leave(hurry);
            const { [name]: record, ...instances } = this.#state.instances;
            this.#state = { ...this.#state, instances, leaving: { ...this.#state.leaving, ...(record ? { [name]: record } : {}) } };
            this.#stopInBackground(name, instance);
          } else await instance.stop(hurry);
          this.#instances.delete(name);
        }),
      );
      if (old.length > 0) this.#options.changes.notify();
      if (!desired || this.#stopping.signal.aborted) return;
      for (const name of names) if (!this.#instances.has(name)) this.#instances.set(name, this.#create(name, deployment as Deployment));
    });
    this.#converging = converging.catch(() => {}); // the caller gets the error; a later call may succeed
    return converging;
  }

  /** Stops a deregistered instance in the background, once it has answered its requests. Its name is free for the successor. */
  #stopInBackground(name: string, instance: RoleInstance): void {
    this.#leaving.set(name, instance);
    const finished = instance.stop(this.#options.hurry).finally(() => this.#leaving.delete(name));
    finished.catch((error) => this.#options.log.error({ error, name }, 'instance.not_stopped'));
  }

  async #untilDrained(): Promise<void> {
    await Promise.all([...this.#leaving.values()].map((instance) => instance.stop(this.#options.hurry)));
  }

  /** Waits until all instances serve requests. Errors: StartFailed, Unhealthy, the signal's reason. */
  async #untilServing(withinMs: number, signal: AbortSignal): Promise<void> {
    const instances = [...this.#instances.values()];
    const exitsBefore = new Map(instances.map((instance) => [instance, instance.exitCount]));
    const ended = (): RoleInstance | undefined => instances.find((instance) => instance.exitCount > exitsBefore.get(instance)!);
    const all = (): true | undefined => (instances.every((instance) => instance.isServing) ? true : undefined);
    const outcome = await this.#options.changes.until(() => ended() ?? all(), { signal, withinMs });
    if (outcome === true) {
      await Promise.all(instances.map(({ saved }) => saved));
      return;
    }
    if (outcome) throw await outcome.failure('StartFailed');
    const late = instances.find((instance) => !instance.isServing)!;
    const why = late.state === 'healthy' ? 'it could not be registered in Nuwa' : late.toInstance().message?.split('\n', 1)[0];
    throw await late.failure('Unhealthy', `not healthy after ${withinMs} ms${why ? `: ${why}` : ''}`);
  }

  /** Cleans up after an instance that ended while no agent was running: kills the rest of its process group and deletes its record. */
  async #forget(name: string, record: InstanceRecord): Promise<void> {
    delete this.#state.instances[name];
    this.#restarts.set(name, record.restarts + 1);
    this.#noteWriter(name, record.deployment);
    await this.#options.removeEntry(name);
    await killRemainingGroup(record);
  }

  #create(name: string, deployment: Deployment, adopted?: Adopted): RoleInstance {
    const record = async (record: InstanceRecord | undefined): Promise<void> => {
      const list = this.#leaving.get(name) === instance ? 'leaving' : 'instances';
      const { [name]: _, ...others } = this.#state[list] ?? {};
      this.#state = { ...this.#state, [list]: record ? { ...others, [name]: record } : others };
      await this.#file.write(this.#state);
    };
    const inherited = { adopted, restarts: this.#restarts.get(name) ?? 0 };
    this.#restarts.delete(name);
    this.#noteWriter(name, deployment);
    const tmp = this.#leaving.get(name)?.tmp === name ? `${name}~` : name;
    const instance = this.#options.createInstance({ name, role: roleIn(name), tmp }, deployment, record, inherited);
    return instance;
  }

  async #saveDesired(wanted: Pick<ApplicationState, 'desired' | 'previous'>): Promise<void> {
    const before = this.#state;
    this.#state = { ...before, ...wanted };
    try {
      await this.#file.write(this.#state);
    } catch (error) {
      this.#state = { ...this.#state, desired: before.desired, previous: before.previous };
      throw storageFailure(error, 'save the desired deployment');
    }
  }
}

/** Kills what is left of the process group of an instance that has ended. */
async function killRemainingGroup({ pid, startTime }: InstanceRecord): Promise<void> {
  if (pid !== undefined && startTime !== undefined) await killProcessGroup(pid, startTime);
}
