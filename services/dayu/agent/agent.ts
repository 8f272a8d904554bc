/** Dayu's agent on one node: deploys, removes and observes the instances of its applications. At shutdown, `#hurry` cuts their waits short. */
import { mkdir, readdir } from 'node:fs/promises';
import { hasCode } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { createMetrics } from '../../base/metrics.ts';
import { describeProblems, schemaProblems } from '../../base/problems.ts';
import { type NuwaClient, SERVICES_PATH } from '../../nuwa/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { DayuAgent, DayuControl, DeployOptions, Instance, LogMark, ObserveOptions } from '../agent-contract.ts';
import { applicationName, DayuError, type Deployment, deploymentSchema, serviceName } from '../contract.ts';
import { numberIn, roleIn } from '../core/instances.ts';
import { DAYU_AGENT_METRICS } from '../metrics.ts';
import { Application } from './application.ts';
import { Changes } from './changes.ts';
import { type InstanceServices, RoleInstance } from './instance.ts';
import { applicationPaths } from './paths.ts';
import type { ExecContext } from './process-run.ts';
import { reportResourceUse } from './report-use.ts';
import type { ServiceSandbox } from './sandbox.ts';
import { ServiceEntry } from './service-entry.ts';
import { readState } from './state-file.ts';

export interface AgentOptions {
  /** `<dataDir of tubo>/services`. */
  directory: string;
  nodeInfo: ConstructorParameters<typeof RoleInstance>[2]['nodeInfo'];
  nuwa: NuwaClient;
  pangu: PanguClient;
  sandbox?: ServiceSandbox | undefined;
  /** Called when the resources that the instances reserve change. */
  onUse?(use: ReservedResources): void;
  log: Logger;
}

/** Total resources that the node's instances reserve. */
export interface ReservedResources {
  cpu: number;
  memoryMiB: number;
}

/** Interval of log maintenance, and so the resolution of log timestamps. */
const LOG_MAINTENANCE_MS = 1_000;

export class Agent implements DayuAgent {
  readonly node: string;
  /** Number of `deploy` calls so far. */
  deployCount = 0;
  readonly #options: AgentOptions;
  readonly #applications = new Map<string, Application>();
  readonly #changes = new Changes();
  readonly #hurry = new AbortController();
  readonly #closing = new AbortController();
  readonly #metrics = createMetrics(DAYU_AGENT_METRICS);
  #logTimer: NodeJS.Timeout | undefined;
  #stopReporting: (() => void) | undefined;
  #use: ReservedResources = { cpu: 0, memoryMiB: 0 };

  constructor(options: AgentOptions) {
    this.#options = options;
    this.node = options.nodeInfo.node;
  }

  /** Adopts running instances and starts missing ones. Returns without waiting until they are healthy. */
  async start(): Promise<void> {
    const { directory, log } = this.#options;
    await mkdir(directory, { recursive: true });
    this.#changes.listen(() => {
      this.#countInstances();
      this.#reportResources();
    });
    for (const name of await readdir(directory)) {
      try {
        const state = await readState(applicationPaths(directory, name).stateFile);
        if (state) await this.#application(name).resume(state);
      } catch (error) {
        // The node's other applications must still be resumed.
        log.error({ error, application: name }, 'application.not_resumed');
      }
    }
    this.#stopReporting = reportResourceUse(() => this.list());
    this.#logTimer = setInterval(() => this.#tendLogs(), LOG_MAINTENANCE_MS);
    this.#logTimer.unref();
  }

  async deploy(given: Deployment, control: DayuControl & DeployOptions): Promise<Instance[]> {
    const deployment = parseDeployment(given);
    this.deployCount++;
    const { application, version } = deployment.release;
    const { log } = this.#options;
    const endTimer = this.#metrics.deploySeconds.startTimer({ application });
    try {
      const instances = await this.#application(application).deploy(deployment, control);
      endTimer({ outcome: 'done' });
      log.info({ application, version }, 'deployment.done');
      return instances;
    } catch (error) {
      endTimer({ outcome: 'failed' });
      log.warn({ application, version, error }, 'deployment.failed');
      throw error;
    }
  }

  async remove(application: string, control: DayuControl): Promise<void> {
    await this.#application(application).remove(control);
  }

  async observe(application: string, control: DayuControl & ObserveOptions): Promise<Instance[]> {
    return await this.#application(application).observe(control);
  }

  /** The desired deployment of each application on this node. */
  deployments(): Deployment[] {
    return [...this.#applications.values()].flatMap(({ desired }) => (desired ? [desired] : []));
  }

  /** Prepares a command to run like an instance's own. Errors: UnknownApplication, StartFailed. */
  async execContext(application: string, instance: string, command: readonly string[]): Promise<ExecContext> {
    const found = this.#applications.get(application)?.instance(instance);
    if (!found) throw new DayuError('UnknownApplication', `${instance} of ${application} does not run on ${this.node}`);
    return await found.execContext(command);
  }

  /** Returns the marks of an instance's log: when, and by which version, each range of bytes was written. Errors: UnknownApplication. */
  marksOf(application: string, instance: string): Promise<LogMark[]> {
    return this.#application(application).marksOf(instance);
  }

  list(): Instance[] {
    return [...this.#applications.values()].flatMap((application) => application.list());
  }

  /** Stops all instances in parallel, within the few seconds that a stopping process has. They start again with the agent. */
  async stop(): Promise<void> {
    await this.#end((application) => application.stop());
  }

  /** Leaves all instances running and registered, so that the next agent adopts them. */
  async detach(): Promise<void> {
    await this.#end((application) => application.detach());
  }

  async #end(how: (application: Application) => Promise<void>): Promise<void> {
    clearInterval(this.#logTimer);
    this.#stopReporting?.();
    this.#hurry.abort();
    await Promise.all([...this.#applications.values()].map(how));
    this.#closing.abort();
  }

  #application(name: string): Application {
    const found = this.#applications.get(name);
    if (found) return found;
    // Check the name, because it becomes the name of a directory.
    if (!applicationName.safeParse(name).success) throw new DayuError('UnknownApplication', `"${name}" is not a valid application name`);
    const { directory, nodeInfo, nuwa, pangu, sandbox } = this.#options;
    const paths = applicationPaths(directory, name);
    const log = this.#options.log.child({ application: name });
    const onChange = (): void => this.#changes.notify();
    const createInstance: ConstructorParameters<typeof Application>[0]['createInstance'] = (instance, deployment, record, inherited) => {
      const { role } = instance;
      const named = { application: name, service: role };
      const roleLog = log.child({ role, version: deployment.release.version });
      // Without a first value of 0, Prometheus would not see the first restart as an increase.
      this.#metrics.restarts.inc(named, Math.min(inherited.restarts, 1));
      const onRestart = (): void => this.#metrics.restarts.inc(named);
      const services: InstanceServices = { nodeInfo, paths, sandbox, nuwa, pangu, record, onChange, onRestart, log: roleLog };
      if (Object.keys(deployment.release.descriptor.roles[role]!.ports).length === 0)
        return new RoleInstance(instance, deployment, services, inherited);
      const entry = new ServiceEntry({
        nuwa,
        service: serviceName(name, role),
        name: this.#entryName(instance.name),
        onChange,
        closing: this.#closing.signal,
        log: roleLog,
      });
      return new RoleInstance(instance, deployment, { ...services, entry }, inherited);
    };
    const { node } = this;
    const application = new Application({
      application: name,
      node,
      paths,
      pangu,
      sandbox,
      nuwa,
      createInstance,
      removeEntry: async (instance) => {
        const path = `${SERVICES_PATH}/${serviceName(name, roleIn(instance))}/${this.#entryName(instance)}`;
        await nuwa.delete(path).catch((error) => {
          if (!hasCode(error, 'NoNode')) log.warn({ error, path }, 'instance.entry_not_removed'); // the entry expires by itself
        });
      },
      changes: this.#changes,
      hurry: this.#hurry.signal,
      log,
    });
    this.#applications.set(name, application);
    return application;
  }

  #entryName(instance: string): string {
    const number = numberIn(instance);
    return number === undefined ? this.node : `${this.node}.${number}`;
  }

  #countInstances(): void {
    const { instances } = this.#metrics;
    instances.reset();
    for (const { application, role, version, state } of this.list()) instances.inc({ application, service: role, version, state });
  }

  #reportResources(): void {
    const use = { cpu: 0, memoryMiB: 0 };
    for (const application of this.#applications.values())
      for (const { cpu, memoryMiB } of application.uses()) {
        use.cpu += cpu;
        use.memoryMiB += memoryMiB;
      }
    if (use.cpu === this.#use.cpu && use.memoryMiB === this.#use.memoryMiB) return;
    this.#use = use;
    this.#options.onUse?.(use);
  }

  #tendLogs(): void {
    for (const application of this.#applications.values())
      application.tendLogs().catch((error) => this.#options.log.warn({ error }, 'log.not_bounded'));
  }
}

/** Normalises a deployment with the schema that also reads it from disk, so that equal deployments compare as equal. */
function parseDeployment(deployment: Deployment): Deployment {
  const parsed = deploymentSchema.safeParse(deployment);
  if (parsed.success) return parsed.data;
  const problems = schemaProblems(parsed.error);
  throw new DayuError('InvalidDescriptor', `the deployment is not valid: ${describeProblems(problems)}`, { details: { problems } });
}
