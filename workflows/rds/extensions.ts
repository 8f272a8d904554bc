import { programsNeededBy } from '../../services/rds/core/change.ts';
import { withPreloaded } from '../../services/rds/core/extensions.ts';
import { orUndo } from '../keepers/steps.ts';
import { type DatabaseRun, failure, longActivity } from './run.ts';
import { prepareMove, reportRebuiltIndexes, restartAll } from './switchover-steps.ts';

export async function addExtensions(run: DatabaseRun, extensions: string[]): Promise<void> {
  await provideExtensions(run, extensions);
  await longActivity.createDatabaseExtensions.executeWithOptions(run.step(`create ${extensions.join(', ')}`), [
    { database: run.database, extensions },
  ]);
  // An inspection refreshes the inventories, by which builds are chosen from now on.
  await run.inspect();
}

/** Makes sure that every instance can load the extensions. Restarts only if one needs another build of Postgres, or must preload a library. */
export async function provideExtensions(run: DatabaseRun, extensions: string[]): Promise<void> {
  const { name, nodes, build, parameters } = run.database;
  const used = await prepareMove(run, 'minor');
  const inspections = await run.inspect();
  const down = nodes.find((node) => !inspections[node]?.inventory);
  if (down !== undefined)
    throw failure('NotPossible', `the instance on ${down} is down, and this needs all; see: feitian rds status ${name}`);
  // A keeper of an earlier release lists none, and lacks the calls that follow. The restart replaces it.
  const areAvailable = nodes.every((node) => extensions.every((each) => inspections[node]!.availableExtensions?.includes(each)));
  const preloading = withPreloaded(parameters, extensions);
  if (areAvailable && preloading === parameters) return;
  await run.installPrograms(nodes, { ...programsNeededBy(run.database), extensions: [...new Set([...used, ...extensions])] });
  await run.updateRecord({ newExtensions: extensions, parameters: preloading, build: areAvailable ? build : build + 1 });
  await orUndo(
    () => restartAll(run),
    async () => {
      run.step('return to the build from before');
      await run.updateRecord({ newExtensions: null, parameters, build });
      await restartAll(run);
    },
  );
  await run.updateRecord({ newExtensions: null });
  reportRebuiltIndexes(run, await run.inspect());
}
