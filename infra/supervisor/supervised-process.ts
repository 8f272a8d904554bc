/**
 * One process of a local cluster, which the launcher restarts when it dies. A run is one life of it, from start to exit.
 *
 *     waiting ──► starting ──► ready ──► backing-off ──► starting …     it died, and is restarted
 *                    any of them ──► held ──► starting                  its node is "lost" until it is released
 *                    any of them ──► stopped                            final
 *
 * The first start fails if the process ends before it is ready, and the caller handles that. After that, this class restarts the process whatever
 * happens.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from '../../services/base/log.ts';
import { killProcessGroup } from '../../services/base/process.ts';
import { systemRandom } from '../../services/base/random.ts';
import { type ProcessRun, type ProcessSpec, processName, spawnProcessRun } from './process-run.ts';
import { restartBackoff } from './restart-policy.ts';

export type ProcessState = 'waiting' | 'starting' | 'ready' | 'backing-off' | 'held' | 'stopped';

export class SupervisedProcess {
  /** Specification for the next start. */
  spec: ProcessSpec;
  readonly name: string;
  state: ProcessState = 'waiting';
  /** The current run, or the last one. */
  run: ProcessRun | undefined;
  address: string | undefined;
  restarts = 0;
  /** On the monotonic clock; only set while it is ready. */
  readyAtMs: number | undefined;

  readonly #log: Logger;
  readonly #onChange: () => void;
  readonly #waiters = new Set<() => void>();
  #wanted: 'up' | 'held' | 'down' = 'up';
  /** The successor of the current run, if it has already been started: with `startsBeside`, it starts before the current run exits. */
  #next: Promise<ProcessRun> | undefined;
  /** The run that was last told to stop. */
  #stoppingRun: ProcessRun | undefined;
  /** The run that `replace` or `restart` last told to stop. Its end is no failure. */
  #replacedRun: ProcessRun | undefined;
  #wakeUp = new AbortController();
  #supervision: Promise<void> | undefined;

  constructor(spec: ProcessSpec, log: Logger, onChange: () => void) {
    this.spec = spec;
    this.name = processName(spec.role, spec.node ?? spec.instance);
    this.#log = log.child({ process: this.name });
    this.#onChange = onChange;
  }

  /** Starts the process for the first time and waits until it is ready. Rejects if the start fails. */
  async start(): Promise<void> {
    const begun = this.#begin();
    this.#supervision = begun.then((run) => this.#supervise(run));
    await this.#awaitReady(await begun);
  }

  /** Supervises a process that another launcher has started, and that has been ready for `upMs`. */
  async adopt(run: ProcessRun, upMs = 0): Promise<void> {
    this.run = run;
    this.#supervision = this.#supervise(run);
    await this.#awaitReady(run);
    if (this.readyAtMs !== undefined) this.readyAtMs -= upMs;
  }

  /** Stops the process cleanly and starts it with a new specification. Rejects if it then exits before it is ready. */
  async replace(spec: ProcessSpec, graceMs: number): Promise<void> {
    const { run, spec: before } = this;
    if (spec.startsBeside) {
      this.#dropNext();
      this.#next = spawnProcessRun(spec);
      await (await this.#next).waiting;
    }
    this.spec = spec;
    // Don't signal a run that is already stopping: a second signal would make it exit at once.
    if (run !== this.#stoppingRun) run?.signal(before.restartSignal ?? before.stopSignal);
    this.#stoppingRun = run;
    this.#replacedRun = run;
    const killTimer = setTimeout(() => run?.signal('SIGKILL'), graceMs + (before.programsMsMax ?? 0));
    await this.until(() => this.run !== run || this.state === 'stopped');
    clearTimeout(killTimer);
    await this.run!.ready;
    await this.until(() => this.state !== 'starting');
    this.restarts = 0;
  }

  /** Simulates a crash: kills only the process itself, which is then restarted. Resolves with its old pid when it is dead. */
  async kill(): Promise<number | undefined> {
    const run = this.run;
    if (!run || (this.state !== 'ready' && this.state !== 'starting')) return undefined;
    run.signal('SIGKILL');
    await run.ended;
    return run.pid;
  }

  /** Stops the process cleanly and restarts it. Resolves when it is ready. */
  async restart(): Promise<void> {
    const run = this.run;
    this.#replacedRun = run;
    run?.signal(this.spec.restartSignal ?? this.spec.stopSignal);
    await this.until(() => (this.state === 'ready' && this.run !== run) || this.state === 'stopped');
  }

  /** Simulates the loss of its host: kills the whole process group, which stays down until `release`. */
  async hold(): Promise<void> {
    if (!this.#wants('up')) return;
    this.#want('held');
    if (this.run) await killProcessGroup(this.run.pid, this.run.startTime);
    await this.until(() => this.state === 'held' || this.state === 'stopped');
  }

  async release(): Promise<void> {
    if (!this.#wants('held')) return;
    this.#want('up');
    await this.until(() => this.state === 'ready' || this.state === 'stopped');
  }

  async stop(graceMs: number): Promise<void> {
    this.#want('down');
    const run = this.run;
    if (run?.pid) {
      run.signal(this.spec.stopSignal);
      const endedInTime = await Promise.race([run.ended.then(() => true), delay(graceMs, false, { ref: false })]);
      if (!endedInTime) {
        this.#log.warn({ graceMs }, 'process.killed_after_grace');
        await killProcessGroup(run.pid, run.startTime);
      }
      await run.ended;
    }
    await this.#supervision;
    this.#become('stopped');
  }

  /** Resolves when `condition` is true. It is checked after each change of this process. */
  until(condition: () => boolean, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const finish = (end: () => void) => {
        this.#waiters.delete(check);
        signal?.removeEventListener('abort', stop);
        end();
      };
      const check = () => condition() && finish(resolve);
      const stop = () => finish(() => reject(signal!.reason));
      this.#waiters.add(check);
      signal?.addEventListener('abort', stop);
      if (signal?.aborted) stop();
      else check();
    });
  }

  async #supervise(run: ProcessRun): Promise<void> {
    let failures = 0;
    for (;;) {
      const currentRun = run;
      void run.leaving.then(() => this.#startNext(currentRun));
      const how = await run.ended;
      if (this.#wants('down')) return;
      const upMs = this.readyAtMs === undefined ? 0 : performance.now() - this.readyAtMs;
      this.readyAtMs = undefined;
      if (run === this.#replacedRun) this.#log.info({ pid: run.pid, upMs }, 'process.replaced');
      else this.#log.warn({ pid: run.pid, how, upMs }, 'process.ended');

      if (this.#wants('up') && !this.#next) {
        const next = restartBackoff(failures, upMs, systemRandom);
        failures = next.failures;
        this.#become('backing-off');
        await delay(next.delayMs, undefined, { signal: this.#wakeUp.signal }).catch(() => {});
      }
      while (this.#wants('held')) {
        this.#become('held');
        await untilAborted(this.#wakeUp.signal);
      }
      if (this.#wants('down')) return;
      this.restarts++;
      run = await this.#begin();
      const begun = run;
      this.#awaitReady(begun).catch((error) => {
        this.#log.warn({ pid: begun.pid, reason: (error as Error).message }, 'process.not_ready');
        begun.signal('SIGKILL'); // still running, but not ready in time; another start may work
      });
    }
  }

  /** A run that was told to stop may take a while to finish its work. Meanwhile the next one can take over. */
  #startNext(leaving: ProcessRun): void {
    this.#stoppingRun = leaving;
    if (this.spec.startsBeside && this.run === leaving && this.#wants('up')) this.#next ??= spawnProcessRun(this.spec);
  }

  #dropNext(): void {
    void this.#next?.then((next) => next.signal('SIGKILL'));
    this.#next = undefined;
  }

  async #begin(): Promise<ProcessRun> {
    const next = this.#next ?? spawnProcessRun(this.spec);
    this.#next = undefined;
    this.run = await next;
    this.address = undefined;
    this.#log.info({ pid: this.run.pid, restarts: this.restarts }, 'process.started');
    this.#become('starting');
    // It may have been stopped or held while it was starting.
    if (!this.#wants('up')) this.run.signal('SIGKILL');
    return this.run;
  }

  async #awaitReady(run: ProcessRun): Promise<void> {
    const { address } = await run.ready;
    if (this.run !== run || !this.#wants('up')) return;
    this.address = address;
    this.readyAtMs = performance.now();
    this.#log.info({ pid: run.pid, address }, 'process.ready');
    this.#become('ready');
  }

  /** A method, because TypeScript would otherwise assume that the value cannot change during an `await`. */
  #wants(what: 'up' | 'held' | 'down'): boolean {
    return this.#wanted === what;
  }

  #want(wanted: 'up' | 'held' | 'down'): void {
    if (this.#wants('down')) return;
    if (wanted !== 'up') this.#dropNext();
    this.#wanted = wanted;
    this.#wakeUp.abort();
    this.#wakeUp = new AbortController();
  }

  #become(state: ProcessState): void {
    this.state = state;
    this.#onChange();
    for (const check of [...this.#waiters]) check();
  }
}

function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
