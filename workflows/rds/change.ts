/**
 * Workflows that change a database's size, settings, users or nodes, or switch its primary. A workflow writes the desired state into the database's
 * record, and waits until the keepers have applied it. It decides from the observed state of the instances.
 *
 * A change validates as much as possible first: it finds capacity for new instances, installs the programs that they need, and checks new Postgres
 * parameters. Then it adds and removes instances, for example to vacate the nodes in `change.leave`, and applies the settings. A requested backup
 * comes last. Once that has passed a test restore, the data directory of the previous major version (`oldVersion`) is given up.
 */
import { patched } from '@temporalio/workflow';
import {
  type ChangeableSettings,
  changeableSettingsOf,
  changedParameterNames,
  needsNewKeepers,
  programsNeededBy,
  startsPoolingReplication,
  stayingNodes,
} from '../../services/rds/core/change.ts';
import { changeSchema, type DatabaseResult, switchoverSchema } from '../../services/rds/work-contract.ts';
import { orUndo } from '../keepers/steps.ts';
import { addExtensions } from './extensions.ts';
import { checksBeforeMoves, type DatabaseRun, failure, longActivity, type ObservedDatabase, quickActivity, withDatabase } from './run.ts';
import { prepareMove, recoverInterrupted, reportRebuiltIndexes, requirePrimary, restartAll, switchTo } from './switchover-steps.ts';

export function rdsChange(document: unknown): Promise<DatabaseResult> {
  return withDatabase(changeSchema, document, async (run, change) => {
    let observed = await recoverInterrupted(run);
    const { database } = run;
    const [before, after] = [changeableSettingsOf(database), changeableSettingsOf(database, change)];
    const instances = change.instances ?? database.instances;
    const staying = stayingNodes(database, change, observed);
    const leaving = database.nodes.filter((node) => !staying.includes(node));
    const movesNodes = change.instances !== undefined || change.leave !== undefined;

    const wanted = {
      staying,
      leaving,
      instances,
      cpu: after.cpu,
      memoryMiB: after.memoryMiB,
      before: { cpu: before.cpu, memoryMiB: before.memoryMiB },
    };
    const newKeepers = needsNewKeepers(before, after);
    const added =
      movesNodes || newKeepers
        ? await quickActivity.chooseDatabaseNodes.executeWithOptions({ summary: 'find free capacity' }, [wanted])
        : [];
    const isReplicated = database.isReplicated || added.length > 0;
    let extensions: string[] = [];
    if (added.length > 0 && checksBeforeMoves()) {
      extensions = await prepareMove(run, staying.includes(requirePrimary(run, observed)) ? 'newStandby' : 'newPrimary');
      observed = await run.observe();
    }
    const poolsReplication = startsPoolingReplication(before, after) && patched('pools-replication');
    if (added.length > 0 || (after.pool && !before.pool) || poolsReplication)
      await run.installPrograms([...run.liveNodes(observed), ...added], {
        ...programsNeededBy({ ...database, ...after, isReplicated }),
        extensions,
        poolsReplication,
      });
    const changed = changedParameterNames(before, after);
    // Without a primary, the parameters can't be checked, so always restart: the new settings may be what lets Postgres start.
    const needsRestart =
      changed.length > 0 &&
      (observed.primary === undefined ||
        (await longActivity.checkDatabaseParameters.executeWithOptions(run.step('check the parameters'), [
          { database: { ...database, ...after }, changed },
        ])));

    if (movesNodes) await moveInstances(run, observed, { staying, added, instances });
    await apply(run, { before, after, restarts: needsRestart || newKeepers || change.restart === true });
    if (change.extensions) await addExtensions(run, change.extensions);
    if (!change.backUp) return `${run.name} is ${change.restart ? 'restarted' : 'changed'}`;
    const problem = await run.backUp({ isNew: true });
    if (problem !== null) throw failure('BackupFailed', `the backup was made, but its trial restore failed: ${problem}`);
    if (run.database.oldVersion !== undefined) await run.updateRecord({ oldVersion: null });
    return `${run.name} has a new backup, which was restored as a trial`;
  });
}

/**
 * Moves the database to other nodes. Adds the new instances first. Only once a primary runs without the old instances does it stop those and delete
 * their files, on every other node that the record listed or on which Dayu still runs a keeper (`placed`).
 */
async function moveInstances(
  run: DatabaseRun,
  observed: ObservedDatabase,
  next: { staying: string[]; added: string[]; instances: number },
): Promise<void> {
  const { staying, added, instances } = next;
  const primary = requirePrimary(run, observed);
  const before = run.database;
  const nodes = [...staying, ...added];
  const reachable = nodes.filter((node) => observed.answering.includes(node) || added.includes(node));
  if (added.length > 0 && !before.isReplicated) await handToPatroni(run);
  const move = async (): Promise<void> => {
    if (added.length > 0) {
      await run.updateRecord({ nodes: [...before.nodes, ...added] });
      await run.deploy(added);
      await run.waitFor('copy the database to the new instances', { kind: 'ready', nodes: [...new Set([primary, ...reachable])] });
    }
    const currentPrimary = requirePrimary(run, await run.observe());
    if (!nodes.includes(currentPrimary)) await switchTo(run, reachable[0]!, [currentPrimary, ...reachable]);
    await run.updateRecord({ nodes, instances });
    await run.waitUntilReady(reachable);
  };
  await orUndo(move, async () => {
    // A new instance that may have the only copy of some commits must stay.
    const { primary: currentPrimary, synchronous } = await run.observe();
    const needed = added.filter((node) => currentPrimary === undefined || node === currentPrimary || node === synchronous);
    await run.updateRecord({ nodes: [...before.nodes, ...needed], instances: before.instances });
    await run.removeInstances(
      added.filter((node) => !needed.includes(node)),
      observed,
    );
  });
  const after = await run.observe();
  await run.removeInstances(
    [...new Set([...before.nodes, ...after.placed])].filter((node) => !nodes.includes(node)),
    after,
  );
}

/**
 * Puts a single instance under Patroni, which manages replication and failover. This can be undone while the instance has no standbys. If the
 * instance has rebuilt indexes, the user is told.
 */
async function handToPatroni(run: DatabaseRun): Promise<void> {
  const { nodes } = run.database;
  await run.updateRecord({ isReplicated: true });
  await orUndo(
    () => run.waitFor('start Postgres anew under Patroni', { kind: 'ready', nodes }),
    async () => {
      await run.updateRecord({ isReplicated: false });
      await run.waitUntilReady(nodes);
    },
  );
  reportRebuiltIndexes(run, await run.inspect());
}

/**
 * Applies new settings, and rolls them back if Postgres does not start with them. The goal `ready` always waits until the primary has applied the
 * record; its empty list of `nodes` means that no standby is awaited.
 */
async function apply(
  run: DatabaseRun,
  { before, after, restarts }: { before: ChangeableSettings; after: ChangeableSettings; restarts: boolean },
): Promise<void> {
  const isNew = JSON.stringify(before) !== JSON.stringify(after);
  const applyAndRestart = async (): Promise<void> => {
    if (isNew) await run.updateRecord(after);
    if (isNew && (!restarts || (await run.observe()).primary !== undefined))
      await run.waitFor('apply the change', { kind: 'ready', nodes: [] });
    if (restarts) await restartAll(run);
  };
  await orUndo(applyAndRestart, async () => {
    if (!isNew) return;
    run.step('return to the settings from before');
    await run.updateRecord(before);
    if (restarts) await restartAll(run);
  });
}

export function rdsSwitchover(document: unknown): Promise<DatabaseResult> {
  return withDatabase(switchoverSchema, document, async (run, { to: given }) => {
    const observed = await recoverInterrupted(run);
    const { name, nodes } = run.database;
    if (nodes.length === 1) throw failure('NotPossible', `${name} has no standby; to add some: feitian rds set ${name} --instances 3`);
    const primary = requirePrimary(run, observed);
    const to = given ?? observed.synchronous;
    if (to === primary) return `${to} is the primary of ${name} already`;
    if (given !== undefined && !nodes.includes(given))
      throw failure('NotPossible', `${name} has no instance on ${given}; it runs on ${nodes.join(', ')}`);
    if (to === undefined || !observed.answering.includes(to))
      throw failure(
        'NotPossible',
        `${given ?? 'no standby'} ${given ? 'does not answer' : 'can take over now'}; see: feitian rds status ${name}`,
      );
    await switchTo(run, to, [primary, to]);
    return `the primary of ${name} is on ${to} now`;
  });
}
