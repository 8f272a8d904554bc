/**
 * A *cumulative* run brings all the data that runs for earlier dates would have brought, as a copy with a cursor does. So it makes up for the earlier
 * periods that have failed or never ran. `after`, `job days` and repairs all decide that here.
 */
import type { LedgerRun } from '../jobs-contract.ts';

/** The cumulative run with the latest date. An undo is recorded as a cancellation, and may concern any run of its period. */
export function latestCumulative(runs: readonly LedgerRun[]): LedgerRun | undefined {
  const cancelled = runs.filter(({ outcome }) => outcome === 'cancelled');
  return runs
    .filter(({ outcome, isCumulative }) => outcome === 'done' && isCumulative)
    .sort((a, b) => b.date.localeCompare(a.date) || b.atMs - a.atMs)
    .find((run) => !cancelled.some(({ period, atMs }) => period === run.period && atMs > run.atMs));
}

/** @param last the period's run that ended last, if it has one */
export const makesUpFor = (cumulative: LedgerRun, period: string, last: LedgerRun | undefined): boolean =>
  cumulative.date.slice(0, period.length) > period && (last?.outcome !== 'cancelled' || last.atMs < cumulative.atMs);
