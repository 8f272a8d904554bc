/** Creates a guest (`machine`), or a group of guests, from an image or from another guest. A failure rolls everything back. */
import { CancellationScope, uuid4 } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { formatBytes } from '../../services/base/units.ts';
import { diskPath, EcsError, kindOf, SIZE_DEFAULT } from '../../services/ecs/contract.ts';
import { unfinishedMessage } from '../../services/ecs/core/findings.ts';
import { enginesFor, type ProbedNode, placeGuests, whatIsMissing } from '../../services/ecs/core/placement.ts';
import { type Create, createSchema, type GuestResult, namesOf } from '../../services/ecs/work-contract.ts';
import { DEFAULT_GROUP } from '../../services/fuxi/groups-contract.ts';
import type { KeeperRun } from '../keepers/run.ts';
import { orUndo } from '../keepers/steps.ts';
import { GuestSteps } from './guest-steps.ts';
import { probeNodes } from './probe-nodes.ts';
import { longActivity, quickActivity, withLocks } from './run.ts';

type Origin = Awaited<ReturnType<Activities['findMachineOrigin']>>;

/** `found` is an existing guest of this name. A guest's `phase` is `creating` or `removing` while that is unfinished, and unset otherwise. */
export function ecsCreate(document: unknown): Promise<GuestResult> {
  return withLocks(createSchema, document, async (run, create, [found]) => {
    if (found?.phase) throw new EcsError('MachineExists', unfinishedMessage(found));
    if (found) throw new EcsError('MachineExists', `there is a guest ${found.name} already; choose another name`);
    const origin = await quickActivity.findMachineOrigin.executeWithOptions({ summary: 'read the image' }, [create]);
    const { drafts, notes } = await plan(run, create, origin);
    const added = await CancellationScope.nonCancellable(() =>
      quickActivity.addMachines.executeWithOptions({ summary: `register ${run.name}` }, [{ drafts }]),
    );
    const guestSteps = added.map((guest) => new GuestSteps(run, guest));
    const start = async (): Promise<void> => {
      notes.push(...new Set((await allOrNone(guestSteps.map((steps) => () => cloneAndBoot(steps, origin)))).flat()));
      await Promise.all(guestSteps.map((steps) => steps.change({ phase: null })));
    };
    await orUndo(start, () => Promise.all(guestSteps.map(undo)));
    const ready = added.map(({ name, node }) => `${name} on ${node}`).join(', ');
    const kind = kindOf(added[0]!.engine);
    return [`${ready} ${added.length > 1 ? `are ready, as ${kind}s` : `is ready, as a ${kind}`}`, ...notes].join('. ');
  });
}

async function plan({ step, user }: KeeperRun, create: Create, origin: Origin) {
  const defaults = origin.machine ?? { ...SIZE_DEFAULT, quotaGroup: DEFAULT_GROUP, keys: [] };
  const { cpu = defaults.cpu, memoryMiB = defaults.memoryMiB, quotaGroup = defaults.quotaGroup, keys } = create;
  const { diskBytes = origin.machine ? origin.bytes : Math.max(defaults.diskBytes, origin.bytes) } = create;
  if (diskBytes < origin.bytes)
    throw new EcsError('InvalidMachine', `the disk must be as large as ${origin.name}: ${formatBytes(origin.bytes)}`);
  if (origin.machine && create.kind && create.kind !== kindOf(origin.machine.engine))
    throw new EcsError('InvalidMachine', `a clone of ${origin.name} is a ${kindOf(origin.machine.engine)} too`);
  const engines = enginesFor(origin.name, origin, create.kind);

  const names = namesOf(create);
  const wanted = { count: names.length, cpu, memoryMiB };
  const probed = await probeNodes(
    (await quickActivity.findMachineRoom.executeWithOptions({ summary: 'find free capacity' }, [wanted])).nodes,
  );
  const { engine, nodes } = placeGuests(probed, { ...wanted, engines, siblings: [] });
  if (engine === 'emulation')
    step(`the processor is emulated, so the VM is slow and boots in minutes. ${whatIsMissing(probed, engines.slice(0, -1))}`);
  const group = create.count === undefined ? undefined : create.machine;
  const common = { group, quotaGroup, user, origin: origin.name, engine, cpu, memoryMiB, diskBytes, keys };
  const drafts = names.map((name, i) => ({ ...common, name, id: uuid4().replaceAll('-', '').slice(0, 12), node: nodes[i]! }));
  return { drafts, notes: notesOnSharedRacks(probed, nodes) };
}

function notesOnSharedRacks(probed: readonly ProbedNode[], nodes: readonly string[]): string[] {
  const racks = new Set(nodes.map((node) => probed.find(({ id }) => id === node)!.rack)).size;
  return racks < nodes.length ? [`Some share a rack, because only ${racks === 1 ? '1 rack has' : `${racks} racks have`} capacity`] : [];
}

/** Clones the disk and boots the guest. The guest's keeper starts in parallel, and waits for the disk. @returns notes for the user */
async function cloneAndBoot(steps: GuestSteps, { name, source }: Origin): Promise<string[]> {
  const { guest } = steps;
  const options = steps.step(`clone the disk of ${guest.name} from ${name}`);
  const [syncProblem] = await allOrNone([
    () => longActivity.cloneMachineDisk.executeWithOptions(options, [{ source, to: diskPath(guest), bytesMax: guest.diskBytes }]),
    () => steps.deploy(guest.node!).then(() => null),
  ]);
  await steps.untilRunning();
  const { closedPorts } = await steps.inspect();
  if (closedPorts[0]) throw new EcsError('NoRoom', `${closedPorts[0]}; another try takes another port`);
  return syncProblem ? [`${name} could not sync first (${syncProblem}), so the clone is as after a power cut`] : [];
}

/** Rolls back a creation. The record revokes the keeper's right to write the disk (`owner`); then the keepers stop, and the guest is deleted. */
async function undo(steps: GuestSteps): Promise<void> {
  await steps.change({ phase: 'creating', wanted: 'stopped', node: null, owner: null });
  await steps.releaseOthers(await steps.inspect());
  await quickActivity.endMachine.executeWithOptions({ summary: 'remove what was made' }, [{ machine: steps.guest, keepsDisks: false }]);
}

/** Like `Promise.all`, but the first failure cancels the others, and is thrown once they have ended. */
async function allOrNone<T>(works: readonly (() => Promise<T>)[]): Promise<T[]> {
  const scope = new CancellationScope();
  return await scope.run(async () => {
    const started = works.map((work) => work());
    try {
      return await Promise.all(started);
    } catch (error) {
      scope.cancel();
      await Promise.allSettled(started);
      throw error;
    }
  });
}
