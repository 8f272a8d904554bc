/**
 * The autoscaling loop. Each change is a rollout, as for `feitian dayu scale`: it locks the application, lets Fuxi choose nodes, and records its
 * reason in the history. A rollout takes about a second, which is little compared with starting an instance.
 *
 * Every master runs this loop. All choose the same workflow id, so the first one wins.
 */
import { isNotNull } from 'drizzle-orm';
import { systemClock } from '../../../base/clock.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import type { Application, Instances, RolloutDocument } from '../../contract.ts';
import { AUTOMATIC_USER, automaticRolloutId } from '../../core/automatic-rollouts.ts';
import { wantedInstances } from '../../core/instances.ts';
import { keptSamples, type Sample, scaledByRequests, wantedByRule } from '../../core/scaling.ts';
import type { Scaling, ScalingRule } from '../../scaling-contract.ts';
import { applications as table } from '../../tables.ts';
import type { MasterContext } from '../context.ts';
import { describeApplication } from '../describe-application.ts';
import { ProcessorLoad } from '../processor-load.ts';
import type { RouterLoads } from './follow-load.ts';

const POLL_MS = 2_000;
/** Poll interval while no rule exists. The master that receives the first rule is woken at once. */
const WITHOUT_RULES_MS = 30_000;
/** The pause after a change that failed or was refused. */
const RETRY_MS = 60_000;

export function scaleByRule(context: MasterContext, loads: Pick<RouterLoads, 'of'>): Loop {
  const scalers = new Map<string, ApplicationScaler>();
  const round = async (): Promise<number> => {
    const rows = await context.db.select({ name: table.name }).from(table).where(isNotNull(table.scaling));
    const names = rows.map(({ name }) => name);
    for (const name of scalers.keys()) if (!names.includes(name)) scalers.delete(name);
    await Promise.all(
      names.map(async (name) => {
        const scaler = scalers.get(name) ?? new ApplicationScaler(context, loads);
        scalers.set(name, scaler);
        await scaler.evaluate(await describeApplication(context, name));
      }),
    );
    return names.length > 0 ? POLL_MS : WITHOUT_RULES_MS;
  };
  return startLoop({ name: 'scaling', intervalMs: POLL_MS, clock: systemClock, log: context.log, round });
}

class ApplicationScaler {
  readonly #context: MasterContext;
  readonly #loads: Pick<RouterLoads, 'of'>;
  /** The latest load samples, by role. */
  #samples: Record<string, Sample[]> = {};
  readonly #cpuLoads = new Map<string, ProcessorLoad>();
  /** The scaled roles last published to the routers. Always published once, because Nuwa may have been restored from a backup. */
  #published: string | undefined;
  #lastStart: { after: string; atMs: number } | undefined;

  constructor(context: MasterContext, loads: Pick<RouterLoads, 'of'>) {
    this.#context = context;
    this.#loads = loads;
  }

  async evaluate(application: Application): Promise<void> {
    const { scaling = {}, rollout } = application;
    await this.#measure(application, scaling);
    const nowMs = systemClock.nowMs();
    const running = runningRelease(application);
    await this.#publishScaledRoles(application.application, running ? scaledByRequests(scaling) : []);
    if (!running || !rollout || (await this.#isBusy(application, nowMs))) return;
    const { counts, ...release } = running;
    const instances: Instances = {};
    for (const [role, rule] of Object.entries(scaling)) {
      const current = counts[role];
      if (current === undefined) continue; // The current version lacks this role.
      const wanted = wantedByRule(rule, current, this.#samples[role] ?? [], nowMs);
      if (wanted !== current) instances[role] = wanted;
    }
    if (Object.keys(instances).length === 0 || (await this.#waitsForUpgrade(application))) return;
    this.#lastStart = { after: rollout.runId, atMs: nowMs };
    this.#context.log.info({ application: application.application, from: counts, to: instances }, 'instances.scaled');
    const id = automaticRolloutId(application.application, 'by-rule', rollout);
    await this.#context.workflows.startRollout(id, scaledTo(application.application, release, instances));
  }

  /** Tells the routers which roles scale by requests: none if the service is stopped, so that no request waits for an instance in vain. */
  async #publishScaledRoles(application: string, roles: readonly string[]): Promise<void> {
    if (this.#published === roles.join()) return;
    await this.#context.routes.setScaled(application, roles);
    this.#published = roles.join();
  }

  async #measure(application: Application, scaling: Scaling): Promise<void> {
    const samples: Record<string, Sample[]> = {};
    for (const [role, rule] of Object.entries(scaling)) {
      const load = await this.#loadOf(application, role, rule);
      const atMs = systemClock.nowMs();
      const before = this.#samples[role] ?? [];
      samples[role] = keptSamples(rule, load === undefined ? before : [...before, { atMs, load }], atMs);
    }
    this.#samples = samples;
  }

  /** Undefined if the load is unknown. */
  async #loadOf(application: Application, role: string, rule: ScalingRule): Promise<number | undefined> {
    switch (rule.by) {
      case 'requests':
        return this.#loads.of(application.application, role)?.underWay;
      case 'rate': {
        const load = this.#loads.of(application.application, role);
        // Keep the load above zero while a request waits or runs (`underWay`), because it needs an instance too.
        return load && Math.max(load.perSecond, load.underWay > 0 ? Number.EPSILON : 0);
      }
      case 'cpu': {
        const processors = this.#cpuLoads.get(role) ?? new ProcessorLoad(this.#context.instancesOn);
        this.#cpuLoads.set(role, processors);
        return await processors.of(application, role, systemClock.nowMs());
      }
      case 'files':
        return await this.#context.pangu.glob(rule.pattern).then(
          (files) => files.length,
          () => undefined,
        );
    }
  }

  /** Whether an upgrade is restarting one of the application's nodes. A rollout would move the instances away from that node. */
  async #waitsForUpgrade({ placements }: Application): Promise<boolean> {
    if (!(await this.#context.isUpgrading())) return false;
    const up = await this.#context.nodes();
    return placements.some(({ node }) => !up.some(({ id }) => id === node));
  }

  /** Whether a rollout is running or recently failed, or several versions run and an operator has to choose one. */
  async #isBusy({ placements, rollout }: Application, nowMs: number): Promise<boolean> {
    const { workflowId, runId, state, endedAtMs = nowMs } = rollout!;
    if (state === 'running') return await this.#context.workflows.isRunning(workflowId, runId);
    if ((state === 'failed' || state === 'rolledBack') && nowMs - endedAtMs < RETRY_MS) return true;
    if (this.#lastStart?.after === runId && nowMs - this.#lastStart.atMs < RETRY_MS) return true;
    return new Set(placements.map(({ version }) => version)).size > 1;
  }
}

/** The current release and its wanted instance counts; undefined if it is removed, stopped, or `held` (not started since a restore from backup). */
function runningRelease({ releases, placements, scale, desired, stopped, held }: Application) {
  if (!desired || stopped || held) return undefined;
  const { version, configuration } = placements[0] ?? desired;
  const descriptor = releases.find((each) => each.version === version)?.descriptor;
  const counts = descriptor && wantedInstances(descriptor, scale);
  return counts && { version, configuration, counts };
}

/** The rollout for a change of scale. Running instances are untouched, so all nodes change at once. `partly`: start as many as fit now. */
function scaledTo(application: string, release: { version: string; configuration: number }, instances: Instances): RolloutDocument {
  const all = { canary: 0, waveSize: '100%', maxUnavailable: '100%', gate: { bakeMs: 0 } };
  return { application, ...release, user: AUTOMATIC_USER, instances, partly: true, ...all };
}
