/**
 * Upgrades a database. This workflow edits the database's record, and waits until the keepers have applied it. A minor upgrade is a rolling restart
 * with the newer binaries. If it fails, it is rolled back, except in replays of older runs (`checksBeforeMoves`). A major upgrade has these steps:
 *
 * 1. pg_upgrade checks the database while it runs.
 * 2. Client connections are rejected (state `closed`), subscriptions are paused, and the standbys stop (`resting`).
 * 3. The primary stops (`begun`), and creates the new version's data directory next to the old one.
 * 4. The new version starts, and the standbys copy it.
 * 5. Client connections are accepted again. Up to here, a failure rolls back to the old version, and no commit is lost.
 * 6. The old data directory, which `oldVersion` names, is deleted once a backup of the new one has passed a test restore.
 */
import { isCancellation } from '@temporalio/workflow';
import { servesReads } from '../../services/rds/core/build-mismatch.ts';
import { programsNeededBy } from '../../services/rds/core/change.ts';
import { type DatabaseResult, upgradeSchema } from '../../services/rds/work-contract.ts';
import { orUndo } from '../keepers/steps.ts';
import { rootCauseOf } from '../root-cause.ts';
import {
  checksBeforeMoves,
  type DatabaseRun,
  failure,
  type Inspections,
  longActivity,
  type ObservedDatabase,
  quickActivity,
  withDatabase,
} from './run.ts';
import { prepareMove, recoverInterrupted, reportRebuiltIndexes, requirePrimary, restartAll } from './switchover-steps.ts';

export function rdsUpgrade(document: unknown): Promise<DatabaseResult> {
  return withDatabase(upgradeSchema, document, async (run, { version }) => {
    const observed = await recoverInterrupted(run);
    const { name, nodes, version: from } = run.database;
    if (version !== undefined && version < from)
      throw failure('NotPossible', `${name} has version ${from}, and Postgres can't go back to ${version}`);
    const down = nodes.find((node) => !observed.up.includes(node));
    if (down !== undefined)
      throw failure('NotPossible', `${down} is down, and an upgrade needs all instances; see: feitian rds status ${name}`);
    return version === undefined || version === from ? await upgradeMinor(run, observed) : await upgradeMajor(run, version);
  });
}

async function upgradeMinor(run: DatabaseRun, observed: ObservedDatabase): Promise<string> {
  const { name, nodes, build } = run.database;
  const extensions = await prepareMove(run, 'minor');
  const newest = await run.installPrograms(nodes, { ...programsNeededBy(run.database), extensions, newest: true });
  if (nodes.every((node, i) => observed.versions[node] === newest[i]) && !hasBuildMismatch(await run.inspect())) {
    const limit = extensions.length === 0 ? '' : ` with its extensions (${extensions.join(', ')})`;
    return `${name} runs ${describe(observed)}, the newest that its nodes have or can install${limit}`;
  }
  await run.updateRecord({ build: build + 1 });
  await orUndo(
    () => restartAll(run),
    async (error) => {
      if (!checksBeforeMoves()) return;
      run.step('return to the build from before');
      await run.updateRecord({ build });
      await restartAll(run);
      if (!isCancellation(error))
        throw failure('UpgradeFailed', `${name} stays on ${describe(observed)}, with all its data. ${rootCauseOf(error).message}`);
    },
  );
  reportRebuiltIndexes(run, await run.inspect());
  return `${name} runs ${describe(await run.observe())}`;
}

/** Whether an instance's binaries lack an extension or collation version that its data needs. Then even the same version needs an upgrade. */
const hasBuildMismatch = (inspections: Inspections): boolean => Object.values(inspections).some((each) => !servesReads(each?.inventory));

const describe = ({ versions }: ObservedDatabase): string => `Postgres ${[...new Set(Object.values(versions))].sort().join(' and ')}`;

async function upgradeMajor(run: DatabaseRun, to: number): Promise<string> {
  const { name, id, nodes, version: from } = run.database;
  const extensions = await prepareMove(run, 'major');
  await run.installPrograms(nodes, { ...programsNeededBy(run.database), extensions, tools: true });
  await run.installPrograms(nodes, { ...programsNeededBy(run.database), extensions, tools: true, version: to });
  await run.waitUntilReady(nodes);
  const node = requirePrimary(run, await run.observe());

  const upgrade = async (): Promise<void> => {
    await longActivity.checkDatabaseUpgrade.executeWithOptions(run.step(`check whether Postgres ${to} can take the database`), [
      { database: run.database, to },
    ]);
    await run.updateRecord({ state: 'closed' });
    await run.waitFor('shut out the clients', { kind: 'ready', nodes, on: node });
    await run.updateRecord({ upgrade: { to, node, begun: false } });
    if (nodes.length > 1) await run.waitFor('stop the standbys', { kind: 'resting', nodes: nodes.filter((each) => each !== node) });
    await run.waitFor('make sure that the primary has not changed', { kind: 'ready', nodes: [node], on: node });
    await run.updateRecord({ upgrade: { to, node, begun: true } });
    const problem = await run.waitFor(`make the files of Postgres ${to}`, { kind: 'upgraded', node });
    if (problem !== null) throw failure('PostgresFailed', problem);
    await quickActivity.forgetDatabaseVersion.executeWithOptions({ summary: 'forget earlier attempts' }, [{ id, version: to }]);
    await run.updateRecord({ version: to, oldVersion: from, upgrade: null });
    await run.waitFor(`start Postgres ${to}`, { kind: 'ready', nodes });
  };
  await orUndo(upgrade, async (error) => {
    if (run.database.state === 'closed') {
      await run.updateRecord({ state: 'open', version: from, oldVersion: null, upgrade: null });
      await run.waitFor(`start Postgres ${from} again`, { kind: 'ready', nodes: run.liveNodes(await run.observe()) });
    }
    if (!isCancellation(error))
      throw failure('UpgradeFailed', `${name} stays on Postgres ${from}, with all its data. ${rootCauseOf(error).message}`);
  });

  await run.updateRecord({ state: 'open' });
  await run.waitFor('let the clients in', { kind: 'ready', nodes });
  await quickActivity.forgetDatabaseVersion.executeWithOptions({ summary: `forget Postgres ${from}` }, [{ id, version: from }]);
  await run.collectNotes();
  const summary = `${name} runs ${describe(await run.observe())}`;
  const problem = await run.backUp({ isNew: false }).catch((error) => rootCauseOf(error).message);
  if (problem !== null) return `${summary}. The old files stay until "feitian rds backup ${name}" succeeds; now it failed: ${problem}`;
  await run.updateRecord({ oldVersion: null });
  return summary;
}
