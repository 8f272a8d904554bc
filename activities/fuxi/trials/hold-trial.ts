import { Context } from '@temporalio/activity';
import { withHeartbeats } from '../../heartbeats.ts';
import { refuse } from '../failures.ts';
import { writtenFiles, writtenTables } from '../publish/lineage-change.ts';
import { asLoadFailure } from '../publish/load-table.ts';
import { withFiles } from '../publish/publish-job.ts';
import type { FuxiServices } from '../services.ts';
import { otherRunsOf, type StoredTrial, type TrialToHold, trialPath } from './stored-trial.ts';

/** The activity that a trial has in place of publishing. Idempotent. Failures: InvalidJob, OutputChanged, StorageFailed. */
export function createHoldTrial(services: FuxiServices) {
  const { pangu, sqlTables } = services;

  async function hold(trial: TrialToHold): Promise<void> {
    const { runId, publications, tables: loaded = [], lineage } = trial.publish;
    // A tree may have two files of one name, which would otherwise fail only the promotion.
    for (const publication of publications) await withFiles(pangu, runId, publication);
    for (;;) {
      const { change, destinations } = await sqlTables.change(loaded);
      const loads = writtenTables(lineage.loads, destinations);
      const written = [...writtenFiles(publications), ...loads];
      // The versions are read first, so a promotion replaces nothing that the diff has not seen.
      const versions = await otherRunsOf(services).outputVersions(written.map(({ output }) => output));
      const tables = await sqlTables.storeTrial(
        runId,
        loads.map(({ output }) => output.location),
        change,
      );
      if (tables === 'ReadChanged') throw refuse('Conflict', 'a copy changed after the job read it', { details: [{ mayRestart: true }] });
      const isOutdated = written.some(({ keptVersion }, i) => keptVersion !== undefined && keptVersion !== versions[i]!.version);
      if (tables === 'TransactionConflict' || isOutdated) throw refuse('OutputChanged', 'a table has changed while the trial loaded it');
      if (tables !== 'Conflict') {
        const stored: StoredTrial = { ...trial, tables, targets: written.map(({ task }, i) => ({ task, ...versions[i]! })) };
        await pangu.writeFile(trialPath(runId), JSON.stringify(stored), { parents: true });
        return;
      }
      await sqlTables.reload(loaded, Context.current().cancellationSignal);
    }
  }

  return (trial: TrialToHold): Promise<void> =>
    withHeartbeats(() => hold(trial)).catch((error) => Promise.reject(asLoadFailure(error, 'keeping the trial')));
}
