/**
 * RDS workflow steps for switchovers and rolling restarts. Before another node or other Postgres binaries take over the data, the steps inspect what
 * it uses, such as extensions and replication slots. They refuse a node that lacks something, and warn of what will be lost.
 */
import { changedCollations, notesOnRebuild } from '../../services/rds/core/build-mismatch.ts';
import { orUndo } from '../keepers/steps.ts';
import { checksBeforeMoves, type DatabaseRun, failure, type Inspections, longActivity, type ObservedDatabase } from './run.ts';

/** Run before other changes: reverts what an interrupted workflow has left in the database's record, and starts missing keepers. */
export async function recoverInterrupted(run: DatabaseRun): Promise<ObservedDatabase> {
  const { name, state, upgrade, nextPrimary } = run.database;
  if (state === 'creating') throw failure('NotPossible', `the creation of ${name} was interrupted; remove it: feitian rds remove ${name}`);
  if (state === 'removing') throw failure('NotPossible', `the removal of ${name} was interrupted; finish it: feitian rds remove ${name}`);
  const wasInterrupted = state === 'closed' || upgrade !== undefined;
  if (wasInterrupted || nextPrimary) await run.updateRecord({ state: 'open', upgrade: null, nextPrimary: null });
  const observed = await run.observe();
  const missing = run.liveNodes(observed).filter((node) => !observed.answering.includes(node));
  if (missing.length > 0) await run.deploy(missing);
  else if (!wasInterrupted) return observed;
  await run.waitUntilReady(run.liveNodes(observed));
  return await run.observe();
}

export function requirePrimary(run: DatabaseRun, { primary }: ObservedDatabase): string {
  if (primary === undefined) throw failure('NotPossible', `${run.name} has no primary; see: feitian rds status ${run.name}`);
  return primary;
}

/** Only the synchronous standby can take over without data loss, so `to` becomes that first. `nodes`: the instances to wait for afterwards. */
export async function switchTo(run: DatabaseRun, to: string, nodes: readonly string[]): Promise<void> {
  await checkTakeover(run, to);
  await run.updateRecord({ nextPrimary: to });
  try {
    await run.waitFor(`wait until ${to} has every commit`, { kind: 'synchronous', node: to });
    await longActivity.switchDatabase.executeWithOptions(run.step(`make ${to} the primary`), [{ database: run.database, to }]);
  } finally {
    await run.updateRecord({ nextPrimary: null });
  }
  await orUndo(
    () => run.waitFor('wait for the standbys to follow it', { kind: 'ready', nodes, on: to }),
    async () => {
      // If the new primary could not rebuild its indexes after a collation change, it accepts no clients. Restart it, so that a standby takes over.
      if (changedCollations((await run.inspect())[to]?.inventory).length > 0) await run.deploy([to], { restart: true });
    },
  );
  reportRebuiltIndexes(run, await run.inspect());
}

async function checkTakeover(run: DatabaseRun, to: string): Promise<void> {
  const inspections = await run.inspect();
  const used = namesIn(inspections, 'extensions');
  const missing = inspections[to]?.inventory?.missingExtensions.filter((name) => used.includes(name)).join(', ');
  if (missing)
    throw failure('ProgramMissing', `${to} lacks the extension ${missing}, so it can't be the primary of ${run.name}. Install it there`);
  const lacking = inspections[to]?.inventory?.collations.find(({ actual }) => actual === null);
  if (lacking)
    throw failure('ProgramMissing', `Postgres on ${to} lacks the library of the collation ${lacking.name}. Install a build with ICU there`);
  warnOfLosses(run, inspections);
}

type InventoryList = 'extensions' | 'logicalSlots' | 'physicalSlots' | 'unloggedTables';

const namesIn = (inspections: Inspections, what: InventoryList): string[] => [
  ...new Set(Object.values(inspections).flatMap((each) => each?.inventory?.[what] ?? [])),
];

function warn(run: DatabaseRun, what: string, names: readonly string[]): void {
  const warning = `${what}: ${names.join(', ')}`;
  if (names.length === 0 || run.notes.has(warning)) return;
  run.step(warning);
  run.notes.add(warning);
}

function warnOfLosses(run: DatabaseRun, inspections: Inspections): void {
  const slots = namesIn(inspections, 'logicalSlots');
  warn(run, 'Logical replication slots do not move to a new primary, so their clients must begin again', slots);
  warnOfUnlogged(run, namesIn(inspections, 'unloggedTables'));
}

/** Patroni starts every Postgres in recovery, which empties unlogged tables. */
function warnOfUnlogged(run: DatabaseRun, tables: readonly string[]): void {
  if (run.database.isReplicated) warn(run, 'This empties the unlogged tables', tables);
}

/** Call this before adding a second instance. Users of a single one may rely on unlogged tables, which its clean restarts have preserved. */
function refuseUnlogged({ name }: DatabaseRun, inspections: Inspections): void {
  const tables = namesIn(inspections, 'unloggedTables');
  if (tables.length > 0)
    throw failure(
      'NotPossible',
      `${name} is unchanged, because another instance would empty its unlogged tables: ${tables.join(', ')}. Keep their rows with "alter table … set logged", or truncate them`,
    );
}

export function reportRebuiltIndexes(run: DatabaseRun, inspections: Inspections): void {
  for (const each of Object.values(inspections)) for (const note of notesOnRebuild(each?.rebuiltIndexes ?? 0)) run.notes.add(note);
}

/**
 * Call this before a *move*: a change after which other Postgres binaries open the data. Keepers of an earlier Feitian release would not check those
 * binaries, so they are restarted first. @returns the extensions that the binaries must have
 */
export async function prepareMove(run: DatabaseRun, move: 'minor' | 'major' | 'newStandby' | 'newPrimary'): Promise<string[]> {
  let inspections = await run.inspect();
  if (Object.values(inspections).includes(null)) {
    await restartAll(run);
    inspections = await run.inspect();
  }
  const { isReplicated, nodes } = run.database;
  if (nodes.length === 1 && (move === 'newPrimary' || (move === 'newStandby' && !isReplicated))) refuseUnlogged(run, inspections);
  if (move === 'newPrimary') warnOfLosses(run, inspections);
  if (move === 'major') warnOfUnlogged(run, namesIn(inspections, 'unloggedTables'));
  // Under Patroni, all physical slots belong to Patroni, so no warning is needed.
  if (move !== 'minor' && !isReplicated) warn(run, 'This drops the physical replication slots', namesIn(inspections, 'physicalSlots'));
  return namesIn(inspections, 'extensions');
}

/** Rolling restart of all keepers: the standbys one by one, then the primary, after a switchover. */
export async function restartAll(run: DatabaseRun): Promise<void> {
  const observed = await run.observe();
  const { primary } = observed;
  const nodes = run.liveNodes(observed);
  const standbys = nodes.filter((node) => node !== primary);
  for (const node of standbys) {
    await run.deploy([node], { restart: true });
    if (primary !== undefined) await run.waitUntilReady([primary, node]);
  }
  if (primary !== undefined) {
    if (standbys.length > 0) await switchTo(run, (await run.observe()).synchronous ?? standbys[0]!, nodes);
    else if (run.database.isReplicated) warnOfUnlogged(run, observed.unloggedTables ?? []);
    // A keeper forgets its notes for the user when it restarts, so read the old primary's state first. Replays of older runs skip this read.
    if (standbys.length > 0 && checksBeforeMoves()) await run.observe();
    await run.deploy([primary], { restart: true });
  }
  await run.waitUntilReady(nodes);
  await restartWhereNeeded(run, nodes);
}

/** Restarts Postgres where changed settings need it, the primary first: a standby can lower `max_connections` and the like only after that. */
async function restartWhereNeeded(run: DatabaseRun, nodes: readonly string[]): Promise<void> {
  const { primary, needRestart } = await run.observe();
  for (const node of [...needRestart.filter((each) => each === primary), ...needRestart.filter((each) => each !== primary)]) {
    await longActivity.restartDatabaseIfNeeded.executeWithOptions(run.step(`restart Postgres on ${node}`), [
      { database: run.database, node },
    ]);
    await run.waitUntilReady(nodes);
  }
}
