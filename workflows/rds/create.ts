/**
 * The workflows that create a database, empty or from a backup (`origin`). A draft is its record before nodes are chosen. A failure undoes all steps.
 */
import { CancellationScope, uuid4 } from '@temporalio/workflow';
import { programsNeededBy } from '../../services/rds/core/change.ts';
import { type Draft, emptyDraft } from '../../services/rds/core/new-database.ts';
import { createSchema, type DatabaseResult, restoreSchema } from '../../services/rds/work-contract.ts';
import { activitiesOnNode } from '../dayu/agent-requests.ts';
import { orUndo } from '../keepers/steps.ts';
import { checksBeforeMoves, type DatabaseRun, failure, longActivity, quickActivity, withDatabase } from './run.ts';

export function rdsCreate(document: unknown): Promise<DatabaseResult> {
  return withDatabase(createSchema, document, async (run, create) => {
    assertNew(run);
    return `${run.name} is ready${await provision(run, emptyDraft(create))}`;
  });
}

export function rdsRestore(document: unknown): Promise<DatabaseResult> {
  return withDatabase(restoreSchema, document, async (run, restore) => {
    assertNew(run);
    const { draft, note } = await longActivity.planRestore.executeWithOptions(run.step(`find the backup of ${restore.from}`), [restore]);
    return `${run.name} has ${note}${await provision(run, draft)}`;
  });
}

function assertNew({ name, record }: DatabaseRun): void {
  if (record) throw failure('DatabaseExists', `there is a database ${name} already; choose another name`);
}

/**
 * Drops the Postgres parameters that the backup's Postgres version rejects. They are the source database's current ones, and the backup may be older.
 */
async function withoutRejectedParameters(run: DatabaseRun, draft: Draft, node: string): Promise<Draft> {
  const { parameters, version } = draft;
  if (Object.keys(parameters).length === 0) return draft;
  const rejected = await activitiesOnNode(node).rejectedDatabaseParameters.executeWithOptions(run.step('check the parameters'), [
    { needs: programsNeededBy(draft), parameters },
  ]);
  const listed = rejected.map((name) => `${name}=${parameters[name]}`).join(', ');
  if (listed) run.notes.add(`These parameters are left out, because Postgres ${version} does not accept them: ${listed}`);
  return { ...draft, parameters: Object.fromEntries(Object.entries(parameters).filter(([name]) => !rejected.includes(name))) };
}

/** Chooses nodes, starts the instances, makes the first backup and opens the database. @returns a suffix for the summary */
async function provision(run: DatabaseRun, planned: Draft): Promise<string> {
  const { instances, cpu, memoryMiB } = planned;
  const wanted = { staying: [], leaving: [], instances, cpu, memoryMiB, before: { cpu: 0, memoryMiB: 0 } };
  const nodes = await quickActivity.chooseDatabaseNodes.executeWithOptions({ summary: 'choose the nodes' }, [wanted]);
  await run.installPrograms(nodes, programsNeededBy(planned));
  const draft = planned.origin && checksBeforeMoves() ? await withoutRejectedParameters(run, planned, nodes[0]!) : planned;
  const id = uuid4().replaceAll('-', '').slice(0, 12);
  run.record = await CancellationScope.nonCancellable(() =>
    quickActivity.addDatabase.executeWithOptions({ summary: 'register the database' }, [{ draft, id, nodes }]),
  );
  const start = async (): Promise<string> => {
    await run.deploy(nodes);
    await quickActivity.checkDatabasePorts.executeWithOptions({ summary: 'check the ports of the routers' }, [{ name: run.name }]);
    await run.waitFor(draft.origin ? 'restore its files' : 'make its files', { kind: 'ready', nodes });
    const problem = await run.backUp({ isNew: false });
    if (draft.origin) await run.collectNotes();
    await run.updateRecord({ state: 'open' });
    await run.waitFor('open it for clients', { kind: 'ready', nodes });
    return problem === null ? '' : `. The trial restore of its first backup failed: ${problem}`;
  };
  return await orUndo(start, async () => {
    await run.removeInstances(nodes, await run.observe());
    await longActivity.endDatabase.executeWithOptions({ summary: 'remove what was made' }, [
      { database: run.database, keepsBackups: false },
    ]);
  });
}
