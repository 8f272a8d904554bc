import { dirname } from 'node:path';
import { systemClock } from '../../services/base/clock.ts';
import type { Logger } from '../../services/base/log.ts';
import { type Loop, startLoop } from '../../services/base/loop.ts';
import { within } from '../../services/base/within.ts';
import type { ClusterInfo } from '../directory/cluster-file.ts';
import { ClusterError } from '../errors.ts';
import { limitLogs } from './limit-logs.ts';
import { describeForHandOver, type HandedOverProcess, type StartedProcess } from './process-records.ts';
import { type ProcessRun, type ProcessSpec, processName } from './process-run.ts';
import { SupervisedProcess } from './supervised-process.ts';

/** How often to check the log sizes. In this time, a process that logs 10 MB a second overshoots the limit by 300 MB. */
const LOGS_MS = 30_000;

/** The launcher's list of a cluster's processes. Finds them by role and node, stops them in order, and keeps their logs below the size limit. */
export class Supervisor {
  readonly #processes: SupervisedProcess[] = [];
  readonly #log: Logger;
  readonly #onChange: () => void;
  #limitingLogs: Loop | undefined;

  constructor(log: Logger, onChange: () => void) {
    this.#log = log;
    this.#onChange = onChange;
  }

  /** Starts a process, waits until it is ready, and supervises it from then on. Errors: StartFailed. */
  async start(spec: ProcessSpec): Promise<SupervisedProcess> {
    const supervised = this.#add(spec);
    try {
      await supervised.start();
    } catch (error) {
      throw new ClusterError('StartFailed', `${supervised.name} ${(error as Error).message}`, { cause: error, details: { log: spec.log } });
    }
    return supervised;
  }

  /** Supervises a process that another launcher has started. */
  adopt(spec: ProcessSpec, run: ProcessRun, readySinceMs = Date.now()): void {
    void this.#add(spec).adopt(run, Math.max(0, Date.now() - readySinceMs));
  }

  #add(spec: ProcessSpec): SupervisedProcess {
    const supervised = new SupervisedProcess(spec, this.#log, this.#onChange);
    this.#processes.push(supervised);
    // All processes have their logs in the same directory of the cluster.
    const round = (): Promise<void> => limitLogs(dirname(dirname(spec.log)));
    this.#limitingLogs ??= startLoop({ name: 'logs.limit', intervalMs: LOGS_MS, clock: systemClock, log: this.#log, round });
    return supervised;
  }

  async stopAll(graceMs: number): Promise<void> {
    await stopInTiers(this.#processes, graceMs);
    await this.#limitingLogs?.stop();
  }

  removeNode(node: string, graceMs: number): Promise<void> {
    return this.removeAll(({ spec }) => spec.node === node, graceMs);
  }

  removeRole(role: string, graceMs: number): Promise<void> {
    return this.removeAll(({ spec }) => spec.role === role, graceMs);
  }

  /** Stops the matching processes and removes them from the list. */
  async removeAll(matches: (process: SupervisedProcess) => boolean, graceMs: number): Promise<void> {
    const matching = this.#processes.filter(matches);
    await stopInTiers(matching, graceMs);
    for (const supervised of matching) this.#processes.splice(this.#processes.indexOf(supervised), 1);
    this.#onChange();
  }

  named(name: string): SupervisedProcess | undefined {
    return this.#processes.find((supervised) => supervised.name === name);
  }

  /** Finds a process by its role and its node or instance. Errors: UnknownProcess. */
  find(role: string, nodeOrInstance?: string): SupervisedProcess {
    const name = processName(role, nodeOrInstance);
    const found = this.named(name);
    if (found) return found;
    const names = this.#processes.map((supervised) => supervised.name.replace('/', ' ')).join(', ');
    throw new ClusterError('UnknownProcess', `this cluster has no process "${name.replace('/', ' ')}"; it has ${names}`);
  }

  /** Errors: UnknownNode. */
  ofNode(node: string): SupervisedProcess[] {
    const found = this.#processes.filter(({ spec }) => spec.node === node);
    if (found.length > 0) return found;
    const nodes = new Set(this.#processes.map(({ spec }) => spec.node).filter(Boolean));
    throw new ClusterError('UnknownNode', `this cluster has no node "${node}"; it has ${[...nodes].join(', ')}`);
  }

  /** Processes for cluster.json: all but those kept stopped on purpose (`held`). One that is restarting keeps its last pid until it has a new one. */
  running(): ClusterInfo['processes'] {
    const up = this.#processes.filter(({ run, state }) => run && state !== 'held');
    return up.map(({ spec: { role, node, instance, log }, run }) => ({
      role,
      ...(node ? { node } : {}),
      ...(instance ? { instance } : {}),
      pid: run!.pid,
      log,
    }));
  }

  /** Processes for the launcher's record: all that were ever started, each with its pid and start time, which together identify it. */
  started(): StartedProcess[] {
    const spawned = this.#processes.filter(({ run }) => run && run.pid > 0);
    return spawned.map(({ name, run, address, readyAtMs, spec: { stopSignal, stopTier } }) => {
      const { pid, startTime } = run!;
      return {
        name,
        pid,
        startTime,
        stopSignal,
        stopTier,
        address,
        readySinceMs: readyAtMs === undefined ? undefined : Date.now() - (performance.now() - readyAtMs),
      };
    });
  }

  /** The state that another launcher needs to take over the processes. */
  handedOver(): HandedOverProcess[] {
    return this.#processes.filter(({ run }) => run).map(describeForHandOver);
  }

  statuses(): ProcessStatus[] {
    return this.#processes.map(statusOf);
  }
}

/** Stops processes in the order of their `stopTier`, so that each stops before the services that it uses. */
async function stopInTiers(processes: readonly SupervisedProcess[], graceMs: number): Promise<void> {
  // Programs may save checkpoints, so they end while all storage is up, also where Tubo shares its process with a later tier.
  const stopPrograms = ({ spec, state, run }: SupervisedProcess): unknown =>
    spec.programsMsMax && state === 'ready' && run?.stopPrograms && within(spec.programsMsMax, run.stopPrograms());
  await Promise.allSettled(processes.map(stopPrograms));
  const tiers = [...new Set(processes.map(({ spec }) => spec.stopTier))].sort((a, b) => a - b);
  for (const tier of tiers) {
    const ofTier = processes.filter(({ spec }) => spec.stopTier === tier);
    await Promise.all(ofTier.map((supervised) => supervised.stop(graceMs)));
  }
}

export function statusOf({
  spec: { role, node, instance, log },
  state,
  run,
  restarts,
  address,
  readyAtMs,
}: SupervisedProcess): ProcessStatus {
  return {
    role,
    ...(node ? { node } : {}),
    ...(instance ? { instance } : {}),
    ...(run && run.pid > 0 && (state === 'starting' || state === 'ready') ? { pid: run.pid } : {}),
    state,
    ...(readyAtMs === undefined ? {} : { uptimeMs: Math.round(performance.now() - readyAtMs) }),
    restarts,
    ...(address === undefined ? {} : { address }),
    log,
  };
}

export interface ProcessStatus {
  role: string;
  node?: string;
  /** Name of the instance, for roles with several processes that belong to no node, such as `nuwa-1`. */
  instance?: string;
  pid?: number;
  state: string;
  /** Time since the process last became ready. */
  uptimeMs?: number;
  restarts: number;
  /** Address for Kuafu calls. */
  address?: string;
  log: string;
}
