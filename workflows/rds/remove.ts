/**
 * Removes a database. It is first closed to clients, so that the final backup has every commit. Then the workflow stops the instances and deletes
 * their files, both on the nodes in the database's record and on those where Dayu runs the database.
 */
import { CancellationScope, isCancellation } from '@temporalio/workflow';
import { REMOVED_KEEP_MS } from '../../services/rds/contract.ts';
import { type DatabaseResult, removeSchema } from '../../services/rds/work-contract.ts';
import { rootCauseOf } from '../root-cause.ts';
import { type DatabaseRun, failure, longActivity, type ObservedDatabase, withDatabase } from './run.ts';

export function rdsRemove(document: unknown): Promise<DatabaseResult> {
  return withDatabase(removeSchema, document, async (run, { force }) => {
    const { name, state, nodes } = run.database;
    const observed = await run.observe();
    const wasOpen = state !== 'creating';
    if (observed.hasOtsTables && wasOpen && state !== 'removing' && !force) {
      const advice =
        'Move them to another database first; see: feitian ots use --help. With --force it is removed anyway, and the tables with it';
      throw failure('NotPossible', `${name} was not removed, because the cluster keeps its tables (OTS) there. ${advice}`);
    }
    const problem = wasOpen && state !== 'removing' ? await lastBackup(run, observed) : null;
    if (problem !== null && !force) {
      await run.updateRecord({ state: 'open' });
      const advice = `With --force it is removed anyway, and what its earlier backups lack is lost`;
      throw failure('BackupFailed', `${name} was not removed, because it has no last backup: ${problem}. ${advice}`);
    }
    await CancellationScope.nonCancellable(async () => {
      if (wasOpen) await run.updateRecord({ state: 'removing' });
      await run.removeInstances([...new Set([...nodes, ...observed.placed])], observed);
      await longActivity.endDatabase.executeWithOptions({ summary: 'free its name' }, [{ database: run.database, keepsBackups: wasOpen }]);
    });
    if (!wasOpen) return `${name} is removed`;
    const until = new Date(Date.now() + REMOVED_KEEP_MS).toISOString().slice(0, 10);
    const lack = problem === null ? '' : `, without a last backup (${problem})`;
    const tables = observed.hasOtsTables ? ' It had the tables of OTS, which clients cannot reach now.' : '';
    return `${name} is removed${lack}.${tables} Until ${until}, this brings it back: feitian rds restore ${name} --to latest`;
  });
}

/** Closes the database, waits only until the primary has applied that (`nodes: []`), and forces a new base backup. @returns the problem, or null */
async function lastBackup(run: DatabaseRun, { primary }: ObservedDatabase): Promise<string | null> {
  if (primary === undefined) return 'it has no primary';
  await run.updateRecord({ state: 'closed' });
  try {
    await run.waitFor('shut out the clients', { kind: 'ready', nodes: [] });
    const problem = await run.backUp({ isNew: true });
    return problem && `the trial restore failed: ${problem}`;
  } catch (error) {
    if (!isCancellation(error)) return rootCauseOf(error).message;
    await run.updateRecord({ state: 'open' });
    throw error;
  }
}
