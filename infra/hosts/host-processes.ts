import { createHash } from 'node:crypto';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { isSameProcess } from '../../services/base/process.ts';
import type { Host } from '../directory/host-file.ts';
import { endProcesses } from '../supervisor/end-processes.ts';
import { adoptProcessRun, type ProcessSpec, STOP_TIERS } from '../supervisor/process-run.ts';
import type { SupervisedProcess } from '../supervisor/supervised-process.ts';
import { Supervisor } from '../supervisor/supervisor.ts';
import type { AgentRecord, EndedProcess } from './agent-record.ts';
import { raisePriority } from './raise-priority.ts';

/** Enough for the primary of Postgres to hand over. */
export const STOP_MS_MAX = 45_000;

/** Brings the processes of a host in line with their specifications. */
export class HostProcesses {
  readonly supervisor: Supervisor;
  readonly #revisions = new Map<string, string | undefined>();
  readonly #adoptedPids = new Set<number>();
  /** A process that starts beside its predecessor can keep ending while that one stays ready. */
  readonly #failedReplacements = new Map<string, number>();
  readonly #onChange: () => void;
  readonly #settings: string;
  readonly #log: Logger;

  constructor({ variables }: Pick<Host, 'variables'>, log: Logger, onChange: () => void) {
    this.supervisor = new Supervisor(log, () => {
      for (const each of this.supervisor.started()) raisePriority(each);
      onChange();
    });
    // The version of Temporal concerns only its own process, and is in that one's revision.
    this.#settings = JSON.stringify({ ...variables, FEITIAN_TEMPORAL_VERSION: undefined });
    this.#log = log;
    this.#onChange = onChange;
  }

  /** Takes over what the previous agent left ready, and ends the rest. */
  async adopt(recorded: AgentRecord['processes'], specs: readonly ProcessSpec[]): Promise<void> {
    const adopted = new Map<AgentRecord['processes'][number], ProcessSpec>();
    for (const each of recorded) {
      const spec = specs.find(({ role }) => role === each.name);
      if (spec && each.readySinceMs !== undefined && (await isSameProcess(each.pid, each.startTime))) adopted.set(each, spec);
    }
    await endProcesses(recorded.filter((each) => !adopted.has(each)));
    for (const [each, spec] of adopted) {
      this.#revisions.set(each.name, each.revision);
      this.#adoptedPids.add(each.pid);
      this.supervisor.adopt(spec, adoptProcessRun(each, each.address), each.readySinceMs);
    }
  }

  /** Starts the missing processes, without waiting for them. Replaces outdated ones, one at a time. */
  async ensure(specs: readonly ProcessSpec[], signal: AbortSignal): Promise<void> {
    for (const spec of specs) {
      signal.throwIfAborted();
      const revision = this.#revisionOf(spec);
      const running = this.supervisor.named(spec.role);
      // The supervisor keeps restarting a process whose start has failed.
      if (!running) this.supervisor.start(spec).catch((error) => this.#log.warn({ reason: messageOf(error) }, 'process.not_ready'));
      else if (this.#revisions.get(spec.role) === revision) running.spec = spec;
      else await this.#replace(running, spec);
      if (this.#failedReplacements.delete(spec.role)) this.#onChange();
      this.#revisions.set(spec.role, revision);
    }
  }

  async stopAllBut(specs: readonly ProcessSpec[]): Promise<void> {
    await this.supervisor.removeAll(({ name }) => !specs.some(({ role }) => role === name), STOP_MS_MAX);
  }

  /** Leaves out a failed replacement, which the error of `ensure` reports. */
  problems(): string[] {
    return this.#essential()
      .filter(({ role, state }) => state !== 'ready' && !this.#failedReplacements.has(role))
      .map(({ role, state, restarts, log }) =>
        state === 'backing-off' || restarts > 0 ? `${role} has ended and is starting again; see ${log}` : `${role} is starting`,
      );
  }

  ended(): EndedProcess[] {
    return this.#essential().flatMap(({ role, state, restarts, log }) => {
      const count = Math.max(state === 'ready' ? 0 : restarts, this.#failedReplacements.get(role) ?? 0);
      return count > 0 ? { role, restarts: count, log } : [];
    });
  }

  record(): AgentRecord['processes'] {
    // An adopted process that has started again runs this agent's program, so a rollback must replace it.
    return this.supervisor.started().map((each) => {
      const spec = this.#adoptedPids.has(each.pid) ? undefined : this.supervisor.named(each.name)?.spec;
      return { ...each, revision: spec ? this.#revisionOf(spec) : this.#revisions.get(each.name) };
    });
  }

  /** Leaves out the monitoring programs, without which the host works. */
  #essential(): ReturnType<Supervisor['statuses']> {
    return this.supervisor.statuses().filter(({ role }) => this.supervisor.named(role)!.spec.stopTier !== STOP_TIERS.watching);
  }

  async #replace(running: SupervisedProcess, spec: ProcessSpec): Promise<void> {
    try {
      await running.replace(spec, STOP_MS_MAX);
    } catch (error) {
      this.#failedReplacements.set(spec.role, (this.#failedReplacements.get(spec.role) ?? 0) + 1);
      throw new Error(`the replacement of ${spec.role} has failed (${messageOf(error)}); see ${spec.log}`, { cause: error });
    } finally {
      this.#onChange();
    }
  }

  #revisionOf({ args, build, revision }: ProcessSpec): string {
    return createHash('sha256')
      .update(JSON.stringify([revision ?? args, build, this.#settings]))
      .digest('hex');
  }
}
