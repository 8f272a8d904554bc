/** Makes a database: an empty one, or one from a backup. If that fails, nothing is left of it. */
import { CancellationScope, uuid4 } from '@temporalio/workflow';
import { needsOf } from '../../services/rds/core/change.ts';
import { type Draft, emptyDraft } from '../../services/rds/core/new-database.ts';
import { createSchema, type DatabaseResult, restoreSchema } from '../../services/rds/work-contract.ts';
import { type DatabaseRun, failure, long, orUndo, quick, withDatabase } from './run.ts';

export function rdsCreate(document: unknown): Promise<DatabaseResult> {
  return withDatabase(createSchema, document, async (run, create) => {
    assertNew(run);
    return `${run.name} is ready${await make(run, emptyDraft(create))}`;
  });
}

export function rdsRestore(document: unknown): Promise<DatabaseResult> {
  return withDatabase(restoreSchema, document, async (run, restore) => {
    assertNew(run);
    const { draft, note } = await long.planRestore.executeWithOptions(run.step(`find the backup of ${restore.from}`), [restore]);
    return `${run.name} has ${note}${await make(run, draft)}`;
  });
}

function assertNew({ name, record }: DatabaseRun): void {
  if (record) throw failure('DatabaseExists', `there is a database ${name} already; choose another name`);
}

/** @returns what people should know besides */
async function make(run: DatabaseRun, draft: Draft): Promise<string> {
  const { instances, cpu, memoryMiB } = draft;
  const wanted = { staying: [], leaving: [], instances, cpu, memoryMiB, before: { cpu: 0, memoryMiB: 0 } };
  const nodes = await quick.chooseDatabaseNodes.executeWithOptions({ summary: 'choose the nodes' }, [wanted]);
  await run.prepare(nodes, needsOf(draft));
  const id = uuid4().replaceAll('-', '').slice(0, 12);
  run.record = await CancellationScope.nonCancellable(() =>
    quick.addDatabase.executeWithOptions({ summary: 'record it' }, [{ draft, id, nodes }]),
  );
  const start = async (): Promise<string> => {
    await run.deploy(nodes);
    await quick.checkDatabasePorts.executeWithOptions({ summary: 'check the ports of the routers' }, [{ name: run.name }]);
    await run.until(draft.origin ? 'restore its files' : 'make its files', { kind: 'ready', nodes });
    const problem = await run.backUp({ isNew: false });
    await run.change({ state: 'open' });
    await run.until('open it for clients', { kind: 'ready', nodes });
    return problem === null ? '' : `. The trial restore of its first backup failed: ${problem}`;
  };
  return await orUndo(start, async () => {
    await run.release(nodes, await run.look());
    await long.endDatabase.executeWithOptions({ summary: 'remove what was made' }, [{ database: run.database, keepsBackups: false }]);
  });
}
