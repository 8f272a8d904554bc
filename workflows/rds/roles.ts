/** Steps that change who is the primary, or restart instances. */
import { type DatabaseRun, type Facts, failure, long } from './run.ts';

/** Takes back what an interrupted workflow has left in the record, and starts the keepers that are missing. */
export async function reopen(run: DatabaseRun): Promise<Facts> {
  const { name, state, upgrade, nextPrimary } = run.database;
  if (state === 'creating') throw failure('NotPossible', `the creation of ${name} was interrupted; remove it: feitian rds remove ${name}`);
  if (state === 'removing') throw failure('NotPossible', `the removal of ${name} was interrupted; finish it: feitian rds remove ${name}`);
  const wasInterrupted = state === 'closed' || upgrade !== undefined;
  if (wasInterrupted || nextPrimary) await run.change({ state: 'open', upgrade: null, nextPrimary: null });
  const facts = await run.look();
  const missing = run.upOf(facts).filter((node) => !facts.answering.includes(node));
  if (missing.length > 0) await run.deploy(missing);
  else if (!wasInterrupted) return facts;
  await run.untilReady(run.upOf(facts));
  return await run.look();
}

export function primaryIn(run: DatabaseRun, { primary }: Facts): string {
  if (primary === undefined) throw failure('NotPossible', `${run.name} has no primary; see: feitian rds status ${run.name}`);
  return primary;
}

/** Only the synchronous standby can take over without a loss, so `to` becomes that first. `nodes`: those that follow it afterwards. */
export async function switchTo(run: DatabaseRun, to: string, nodes: readonly string[]): Promise<void> {
  await run.change({ nextPrimary: to });
  try {
    await run.until(`wait until ${to} has every commit`, { kind: 'synchronous', node: to });
    await long.switchDatabase.executeWithOptions(run.step(`make ${to} the primary`), [{ database: run.database, to }]);
  } finally {
    await run.change({ nextPrimary: null });
  }
  await run.until('wait for the standbys to follow it', { kind: 'ready', nodes, on: to });
}

/** Starts all keepers anew: the standbys one by one, then the primary, after it has handed over. */
export async function restartAll(run: DatabaseRun): Promise<void> {
  const facts = await run.look();
  const { primary } = facts;
  const nodes = run.upOf(facts);
  const standbys = nodes.filter((node) => node !== primary);
  for (const node of standbys) {
    await run.deploy([node], { restart: true });
    if (primary !== undefined) await run.untilReady([primary, node]);
  }
  if (primary !== undefined) {
    if (standbys.length > 0) await switchTo(run, (await run.look()).synchronous ?? standbys[0]!, nodes);
    await run.deploy([primary], { restart: true });
  }
  await run.untilReady(nodes);
  await restartWhereNeeded(run, nodes);
}

/** A standby can lower some limits, such as `max_connections`, only after its primary has. */
async function restartWhereNeeded(run: DatabaseRun, nodes: readonly string[]): Promise<void> {
  const { primary, needRestart } = await run.look();
  for (const node of [...needRestart.filter((each) => each === primary), ...needRestart.filter((each) => each !== primary)]) {
    await long.restartDatabaseIfNeeded.executeWithOptions(run.step(`restart Postgres on ${node}`), [{ database: run.database, node }]);
    await run.untilReady(nodes);
  }
}
