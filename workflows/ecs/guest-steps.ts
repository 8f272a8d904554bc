/**
 * Steps on one guest that several ECS workflows share. They change the guest's record (its desired state in Nuwa), and its keeper makes the guest
 * match. Dayu runs the keeper as a service on the guest's node. `machine` is the older name for a guest, and an *engine* is what runs it: KVM, a
 * container or emulation. `step` reports progress, and returns the options for the step's activity.
 */
import { CancellationScope } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { applicationOf, EcsError, type Engine, type Guest } from '../../services/ecs/contract.ts';
import { unfinishedMessage } from '../../services/ecs/core/findings.ts';
import { enginesForRestart, placeGuests } from '../../services/ecs/core/placement.ts';
import type { Boot, KeeperStatus } from '../../services/ecs/keeper-contract.ts';
import type { GuestResult } from '../../services/ecs/work-contract.ts';
import type { DocumentSchema } from '../../services/keepers/contract.ts';
import type { KeeperRun } from '../keepers/run.ts';
import { changeRecord, isRolledOut, rollOut, stopKeeper } from '../keepers/steps.ts';
import { probeNodes } from './probe-nodes.ts';
import { longActivity, type Outcome, quickActivity, withLocks } from './run.ts';

export type ObservedGuest = Awaited<ReturnType<Activities['lookAtMachine']>>;
type Change = Parameters<Activities['changeMachine']>[0]['change'];
export interface Placement {
  engine: Engine;
  node: string;
}

export interface PlacementOptions {
  isEligible?(node: string): boolean;
  /** Prefers the guest's current node, if it has capacity. */
  prefersCurrent?: boolean;
  size?: Pick<Guest, 'cpu' | 'memoryMiB'>;
  /** The current boot of the guest, for a live migration. */
  boot?: Boot;
}

/** Runs a workflow on one existing guest, under its lock. `inAnyPhase`: even if its creation or removal was interrupted. */
export function withGuest<Document extends { machine: string; user: string }>(
  schema: DocumentSchema<Document>,
  given: unknown,
  act: (steps: GuestSteps, document: Document) => Promise<Outcome>,
  { inAnyPhase = false } = {},
): Promise<GuestResult> {
  return withLocks(schema, given, (run, document, [guest]) => {
    if (!guest) throw new EcsError('UnknownMachine', `there is no guest ${document.machine}; see: feitian ecs ls`);
    if (guest.phase && !inAnyPhase) throw new EcsError('NotPossible', unfinishedMessage(guest));
    return act(new GuestSteps(run, guest), document);
  });
}

export class GuestSteps {
  readonly name: string;
  readonly step: KeeperRun['step'];
  /** The guest's record, as of the last change. */
  guest: Guest;
  readonly #run: KeeperRun;

  constructor(run: KeeperRun, guest: Guest) {
    this.#run = run;
    this.guest = guest;
    this.name = guest.name;
    this.step = run.step;
  }

  async change(change: Change): Promise<void> {
    this.guest = await changeRecord(quickActivity.changeMachine, { machine: this.#guestKey, change });
  }

  /** Like `change`, for changes that count against the quota. */
  async enlarge(change: Partial<Guest>): Promise<void> {
    this.guest = await changeRecord(quickActivity.enlargeMachine, { machine: this.#guestKey, change });
  }

  inspect(): Promise<ObservedGuest> {
    return quickActivity.lookAtMachine.executeWithOptions({ summary: `check the state of ${this.name}` }, [this.guest]);
  }

  /** Chooses a node and an engine, without changing anything. Errors: NoRoom, ProgramMissing. */
  async choosePlacement({
    isEligible = () => true,
    prefersCurrent = false,
    size = this.guest,
    boot,
  }: PlacementOptions = {}): Promise<Placement> {
    const { guest } = this;
    const wanted = { count: 1, cpu: size.cpu, memoryMiB: size.memoryMiB };
    const { nodes, siblings } = await quickActivity.findMachineRoom.executeWithOptions({ summary: 'find free capacity' }, [
      { ...wanted, machine: guest },
    ]);
    const currentNode = nodes.filter(({ id, room }) => prefersCurrent && id === guest.node && room > 0);
    const engines = boot ? [boot.engine] : enginesForRestart(guest.engine);
    const probed = await probeNodes(currentNode.length > 0 ? currentNode : nodes.filter(({ id }) => isEligible(id)));
    const { engine, nodes: chosen } = placeGuests(probed, { ...wanted, engines, siblings, model: boot?.model });
    return { engine, node: chosen[0]! };
  }

  /** Asks Dayu to start a keeper on this node. Not cancellable, because the next step needs the Dayu service's lock, which the rollout holds. */
  deploy(node: string): Promise<void> {
    const { summary } = this.step(`start ${this.name} on ${node}`);
    const application = applicationOf(this.name);
    return CancellationScope.nonCancellable(async () => {
      const version = await quickActivity.registerMachine.executeWithOptions({ summary: 'register the service' }, [this.guest]);
      const gate = { bakeMs: 0, healthyWithinMs: 120_000, health: 'none' };
      const result = await rollOut(summary, { application, version, user: this.#run.user, targets: { nodes: [node] }, canary: 0, gate });
      if (!isRolledOut(result)) throw new EcsError('NotPossible', `the rollout was ${result.outcome}`);
    });
  }

  /**
   * Stops the guest's keepers on all nodes except the one in its record, both where one runs and where Dayu has `placed` the guest's service. A node
   * that is down stops its keeper when it comes back.
   */
  async releaseOthers({ placed, keepers, up }: ObservedGuest): Promise<void> {
    const release = async (node: string): Promise<void> => {
      const options = this.step(`free the resources of ${this.name} on ${node}`);
      if (up.includes(node))
        await stopKeeper(this.#run, applicationOf(this.name), node, { ...options, scheduleToStartTimeout: '10 seconds' });
      await quickActivity.releaseMachineNode.executeWithOptions(options, [{ name: this.name, node, holder: this.#run.holder }]);
    };
    const others = [...new Set([...placed, ...keepers])].filter((node) => node !== this.guest.node);
    await CancellationScope.nonCancellable(() => Promise.all(others.map(release)));
  }

  async untilRunning(summary = `wait until ${this.name} accepts a login`): Promise<KeeperStatus> {
    return (await longActivity.awaitMachine.executeWithOptions(this.step(summary), [{ machine: this.guest, goal: 'running' }]))!;
  }

  /**
   * Boots the guest. Only the keeper whose fencing token is the record's `owner` may write the disk, so clearing it fences off an earlier run on any
   * node, which is then killed. The target of a live migration (`moveTo`) and the reason why the last automatic failover or migration failed
   * (`stuck`) are cleared too. @returns a suffix for the summary
   */
  async boot({ engine, node }: Placement, { waits = true } = {}): Promise<string> {
    await CancellationScope.nonCancellable(async () => {
      await this.change({ wanted: 'running', engine, node, owner: null, moveTo: null, stuck: null });
      await this.releaseOthers(await this.inspect());
      await this.deploy(node);
    });
    const problem = waits && (await this.untilRunning()).problem;
    return problem ? `, but ${problem}` : '';
  }

  /** Stops the guest and its keeper. @returns a suffix for the summary */
  async shutDown({ force = false } = {}): Promise<string> {
    const { node } = this.guest;
    await this.change({ wanted: 'stopped', moveTo: null, stuck: null });
    const observed = await this.inspect();
    let status = observed.status ?? null;
    if (node !== undefined && observed.keepers.includes(node)) {
      const options = this.step(force ? `cut the power of ${this.name}` : `wait until ${this.name} has shut down`);
      if (force) await quickActivity.cutMachinePower.executeWithOptions(options, [this.guest]);
      status = await longActivity.awaitMachine.executeWithOptions(options, [{ machine: this.guest, goal: 'stopped' }]);
    }
    await CancellationScope.nonCancellable(async () => {
      await this.change({ node: null, owner: null });
      await this.releaseOthers(status ? observed : await this.inspect());
    });
    if (node !== undefined && !status)
      return `. Its keeper on ${node} did not answer. If the guest still runs there, it is killed when that node is back`;
    return status?.wasCutOff && !force ? '. It did not shut down by itself, so it has lost what it had not synced' : '';
  }

  get #guestKey(): Pick<Guest, 'name' | 'id'> {
    return { name: this.name, id: this.guest.id };
  }
}
