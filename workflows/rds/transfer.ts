/** Imports and exports. The primary's keeper does the work, and begins a step again after a crash or a failover. */
import { CancellationScope } from '@temporalio/workflow';
import { quantity } from '../../services/base/units.ts';
import { programsNeededBy } from '../../services/rds/core/change.ts';
import { type Counts, type DumpSource, exportSchema, importSchema } from '../../services/rds/transfer-contract.ts';
import type { DatabaseResult } from '../../services/rds/work-contract.ts';
import { orUndo } from '../keepers/steps.ts';
import { provideExtensions } from './extensions.ts';
import { type DatabaseRun, longActivity, quickActivity, withDatabase } from './run.ts';
import { recoverInterrupted, requirePrimary } from './switchover-steps.ts';

export function rdsImport(document: unknown): Promise<DatabaseResult> {
  return withDatabase(importSchema, document, async (run, { source }) => {
    try {
      const counts = await importDump(run, source);
      return counts.tables === 0 ? `${run.name} is imported` : `${run.name} has ${describe(counts)}, as the dump has`;
    } finally {
      if ('file' in source)
        await CancellationScope.nonCancellable(() =>
          quickActivity.removeTransferredDump.executeWithOptions({ summary: 'remove the uploaded dump' }, [source]),
        );
    }
  });
}

export function rdsExport(document: unknown): Promise<DatabaseResult> {
  return withDatabase(exportSchema, document, async (run, { file }) => {
    await installTools(run);
    const { database } = run;
    announce(run, await longActivity.planDatabaseExport.executeWithOptions(run.step('check what moves'), [{ database, file }]));
    if (/\.sql(\.gz)?$/.test(file))
      announce(run, ['A script lacks the locale and the settings of the database; the custom format has them']);
    const counts = await orUndo(
      () => longActivity.exportDatabase.executeWithOptions(run.step('write the dump, and compare its rows'), [{ database, file }]),
      () => quickActivity.removeTransferredDump.executeWithOptions({ summary: 'remove the unfinished dump' }, [{ file }]),
    );
    return `the dump has ${describe(counts)}, as ${run.name} had`;
  });
}

async function importDump(run: DatabaseRun, source: DumpSource): Promise<Counts> {
  await installTools(run);
  const { database } = run;
  const { extensions, notes } = await longActivity.planDatabaseImport.executeWithOptions(run.step('check what moves'), [
    { database, source },
  ]);
  announce(run, notes);
  if (extensions.length > 0) await provideExtensions(run, extensions);
  const load = async (): Promise<Counts> => {
    const { oid, ...counts } = await longActivity.loadDatabaseImport.executeWithOptions(run.step('copy the data, and compare the rows'), [
      { database, source },
    ]);
    const publish = () => longActivity.publishDatabaseImport.executeWithOptions(run.step('open it for clients'), [{ database, oid }]);
    announce(run, await CancellationScope.nonCancellable(publish));
    return counts;
  };
  return await orUndo(load, () => longActivity.discardDatabaseImport.executeWithOptions(run.step('remove what was copied'), [database]));
}

async function installTools(run: DatabaseRun): Promise<void> {
  const primary = requirePrimary(run, await recoverInterrupted(run));
  await run.installPrograms([primary], { ...programsNeededBy(run.database), tools: true });
}

/** Shows the notes at once, and again with the result. */
function announce(run: DatabaseRun, notes: readonly string[]): void {
  for (const note of notes) {
    run.step(note);
    run.notes.add(note);
  }
}

const describe = ({ rows, tables }: Counts): string => `${quantity(rows, 'row')} in ${quantity(tables, 'table')}`;
