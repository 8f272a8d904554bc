/**
 * The agent's side of a switch. The old agent opens a trial and exits. The new one watches its host, and the workflow confirms the trial. That call
 * proves that Temporal, Postgres and a worker still work. If it never comes, the agent's parent takes the host back (keep-agent.ts).
 */
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../services/base/errors.ts';
import { pause } from '../../../services/base/pause.ts';
import { whileUpgrading } from '../../../services/dayu/client.ts';
import { afterRunning, compareVersions, minorOf, unreadable } from '../../../services/hosts/core/compatibility.ts';
import { type Release, type StepId, UpgradeError } from '../../../services/hosts/upgrade-contract.ts';
import { assertRunning, changeUpgradeRecord } from '../../../services/hosts/upgrade-record.ts';
import type { AgentContext } from '../agent-context.ts';
import { programOf } from '../programs.ts';
import { describeCrashLoop, failedTrial, openTrialOf } from './failed-trial.ts';

const CHECK_MS = 1_000;
/** A process that crashes soon after it is ready shows within this time. */
const HEALTHY_MS = 10_000;
/** A process that restarts so often, over so long a time, is not just waiting for a failover. */
const CRASH_LOOP = { restarts: 5, ms: 60_000 };

export class Trials {
  readonly #agent: AgentContext;
  readonly #release: Release;
  #healthy: { pids: string; sinceMs: number } | undefined;
  #changed: Promise<unknown> = Promise.resolve();

  constructor(agent: AgentContext, release: Release) {
    this.#agent = agent;
    this.#release = release;
  }

  get temporal(): string {
    return this.#agent.host.variables.FEITIAN_TEMPORAL_VERSION ?? this.#release.temporal.at(-1)!;
  }

  open(
    target: Release,
    { step, temporal, timeoutMs, instances }: { step: StepId; temporal: string; timeoutMs: number; instances: string[] },
  ): Promise<void> {
    return this.#inTurn(async () => {
      const { layout, program, variables, trial } = this.#agent.host;
      if (trial?.step.run === step.run && trial.step.number >= step.number) return;
      if (trial?.state === 'open') throw new UpgradeError('UpgradeRefused', 'the trial of another switch is still open');
      const { written } = await changeUpgradeRecord((await this.#agent.connected).nuwa, (record) => {
        assertRunning(record, step.run);
        const soFar = afterRunning(record.written, this.#release, this.temporal);
        const tooNew = unreadable(soFar, target);
        if (compareVersions(minorOf(temporal), minorOf(this.temporal)) < 0) tooNew.push(`the data of Temporal ${this.temporal}`);
        if (tooNew.length > 0) throw new UpgradeError('UpgradeRefused', `${target.id} cannot read ${tooNew.join(' and ')}`);
        return { ...record, written: afterRunning(soFar, target, temporal) };
      });
      const canReturn = unreadable(written, this.#release).length === 0 && minorOf(temporal) === minorOf(this.temporal);
      const { FEITIAN_TEMPORAL_VERSION: _, ...others } = variables;
      await this.#agent.update({
        program: programOf(layout, target.id),
        variables: temporal === target.temporal.at(-1) ? others : { ...others, FEITIAN_TEMPORAL_VERSION: temporal },
        trial: { step, state: 'open', timeoutMs, instances, ...(canReturn && { before: { program, variables } }) },
      });
    });
  }

  /** @returns why the trial cannot be confirmed yet */
  confirm(step: StepId): Promise<string[]> {
    return this.#inTurn(async () => {
      const { trial } = this.#agent.host;
      if (!trial || !isDeepStrictEqual(trial.step, step) || trial.state === 'failed') return ['the trial has ended'];
      if (trial.state === 'confirmed') return [];
      const problems = this.#agent.problems();
      if (problems.length > 0) return problems;
      if (!this.#healthy || performance.now() - this.#healthy.sinceMs < HEALTHY_MS) return ['checking that it stays healthy'];
      await this.#agent.update({ trial: { ...trial, state: 'confirmed' } });
      return [];
    });
  }

  /** Watches the trial that this agent was started for, if any. */
  async watch(): Promise<void> {
    const { host, connected, log } = this.#agent;
    if (!openTrialOf(host)) return;
    const warn = (error: unknown): void => log.warn({ reason: messageOf(error) }, 'upgrade.watch_failed');
    const watching = this.#watchProcesses().catch(warn);
    await whileUpgrading((await connected).nuwa, () => watching).catch(warn);
  }

  async #watchProcesses(): Promise<void> {
    const agent = this.#agent;
    const { trial } = agent.host;
    const isOpen = (): boolean => agent.host.trial === trial && !agent.signal.aborted;
    const firstRestartMs = new Map<string, number>();
    for (; isOpen(); await pause(CHECK_MS, agent.signal)) {
      const [processes, nowMs] = [agent.supervisor.statuses(), performance.now()];
      const pids = processes.map(({ pid }) => pid).join();
      if (agent.problems().length > 0) this.#healthy = undefined;
      else if (pids !== this.#healthy?.pids) this.#healthy = { pids, sinceMs: nowMs };
      for (const { role, state, restarts, log } of processes.filter((each) => each.restarts > 0)) {
        if (!firstRestartMs.has(role)) firstRestartMs.set(role, nowMs);
        if (state !== 'backing-off' || restarts < CRASH_LOOP.restarts || nowMs - firstRestartMs.get(role)! < CRASH_LOOP.ms) continue;
        const failure = await describeCrashLoop(role, log);
        await this.#inTurn(async () => isOpen() && (await agent.update(failedTrial(trial!, failure))));
      }
    }
    this.#healthy = undefined;
  }

  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#changed.then(change);
    this.#changed = result.catch(() => {});
    return result;
  }
}
