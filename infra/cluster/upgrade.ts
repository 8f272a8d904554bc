/**
 * Replaces the processes of a running cluster with those of this version; if one fails, `rollBack` restores the previous version. The launcher plans
 * an upgrade like a start (start.ts), so that new roles and settings take effect. Only processes whose command line and build are unchanged keep
 * running: normally Postgres and Temporal.
 */
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import type { HostFiles } from '../../services/zhongkui/client.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { ClusterError } from '../errors.ts';
import { GRACE_MS } from '../supervisor/end-processes.ts';
import { type ProcessSpec, processName } from '../supervisor/process-run.ts';
import type { SupervisedProcess } from '../supervisor/supervised-process.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';
import { untilRejoined } from './nuwa-group.ts';

export interface UpgradeOptions {
  layout: ClusterLayout;
  /** Host certificate, in a cluster with TLS. */
  tls?: HostFiles;
  /** Supervisor of the running processes. */
  supervisor: Supervisor;
  log: Logger;
}

export class Upgrade {
  readonly #options: UpgradeOptions;
  readonly #interrupted = new AbortController();
  readonly #interruption: Promise<never>;
  readonly #planned = new Set<string>();
  /** Processes replaced so far, newest first. `before` is the previous specification, absent for a process that the previous version lacked. */
  readonly #changed: { name: string; before?: ProcessSpec }[] = [];

  constructor(options: UpgradeOptions) {
    this.#options = options;
    const { signal } = this.#interrupted;
    this.#interruption = new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    this.#interruption.catch(() => {}); // avoid an unhandled rejection
  }

  /** Makes current and future calls of `start` reject. */
  interrupt(): void {
    this.#interrupted.abort(new ClusterError('StartFailed', 'the upgrade was interrupted'));
  }

  /** Starts or replaces a process, unless it already runs as `spec` says. Resolves when it is ready. Errors: StartFailed. */
  async start(spec: ProcessSpec): Promise<void> {
    this.#interrupted.signal.throwIfAborted();
    const { supervisor } = this.#options;
    const name = processName(spec.role, spec.node ?? spec.instance);
    this.#planned.add(name);
    const process = supervisor.named(name);
    if (!process) {
      this.#changed.unshift({ name });
      await supervisor.start(spec);
      return;
    }
    const before = process.spec;
    if (hasSameCommandAndBuild(before, spec) && process.state === 'ready') {
      process.spec = spec;
      return;
    }
    this.#changed.unshift({ name, before: { ...before, ready: before.ready === 'message' ? 'message' : spec.ready } });
    try {
      await Promise.race([this.#replace(process, spec), this.#interruption]);
    } catch (error) {
      if (error instanceof ClusterError) throw error;
      throw new ClusterError('StartFailed', `${name} ${messageOf(error)}`, { cause: error, details: { log: spec.log } });
    }
  }

  /** A rollback leaves this process out. Errors: StartFailed, if the upgrade was interrupted. */
  forget(name: string): void {
    this.#interrupted.signal.throwIfAborted();
    this.#changed.splice(0, Number.POSITIVE_INFINITY, ...this.#changed.filter((each) => each.name !== name));
  }

  /** Stops the processes that this version no longer has. */
  async removeUnplanned(): Promise<void> {
    await this.#options.supervisor.removeAll(({ name }) => !this.#planned.has(name), GRACE_MS);
  }

  /** Resolves when all changed processes have been restarted with their previous specification. The supervisor retries any that fail. */
  async rollBack(): Promise<void> {
    const { supervisor, log } = this.#options;
    for (const { name, before } of this.#changed.splice(0)) {
      try {
        if (before) await this.#replace(supervisor.named(name)!, before);
        else await supervisor.removeAll((process) => process.name === name, GRACE_MS);
      } catch (error) {
        log.error({ error, process: name }, 'upgrade.not_back');
      }
    }
  }

  async #replace(process: SupervisedProcess, spec: ProcessSpec): Promise<void> {
    await process.replace(spec, GRACE_MS);
    if (spec.role === 'nuwa') await untilRejoined(this.#options, spec.instance!);
  }
}

const hasSameCommandAndBuild = (a: ProcessSpec, b: ProcessSpec): boolean =>
  a.build === b.build && a.command === b.command && isDeepStrictEqual([...a.args], [...b.args]);
