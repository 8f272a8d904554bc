/** The messages about how many keys a function with `cache.by` gets. */

import { formatCount, quantity } from '../../../base/units.ts';
import type { KeyForecast } from '../../forecast-contract.ts';
import type { Task } from '../document/job.ts';

export interface KeyCounts {
  all: number;
  /** The keys that the task's earlier table lacks. */
  changed: number;
  /** Those of them that the call cache lacks too. */
  called: number;
}

/** @param because why the task runs, unless it is its first run */
export function describeSkippedKeys(because: string | undefined, { all, changed, called }: KeyCounts): string | undefined {
  if (!because && called === all) return undefined;
  const restored = changed > called ? `, ${formatCount(changed - called)} of them from the call cache` : '';
  const skipped = `${formatCount(all - called)} of ${quantity(all, 'key')} skipped${called < all ? ': unchanged' : ''}${restored}`;
  return because ? `${because}; ${skipped}` : skipped;
}

export function tooManyCalls({ name, callsMax }: Task, called: number, because: string | undefined): string | undefined {
  if (callsMax === undefined || called <= callsMax) return undefined;
  const reason = because ? ` (${because.replace(/^runs( again)?: /, '')})` : '';
  const problem = `task ${name} would call its function for ${quantity(called, 'key')}${reason}, but "cache.callsMax" is ${formatCount(callsMax)}`;
  return `${problem}. It has made no call; if that many are intended, raise the limit`;
}

export function describeKeyForecast({ runs, counts, rows, lastKeys }: KeyForecast): string {
  if (counts) return `${counts.isUpperBound ? 'at most ' : ''}${formatCount(counts.called)} of ${quantity(counts.all, 'key')} would run`;
  if (runs === 'changed') return 'its new and changed keys would run';
  if (runs === 'unknown') return 'its new and changed keys would run, or all if something else that it reads changes';
  if (rows !== undefined) return `all keys of ${quantity(rows, 'row')} would run`;
  return lastKeys === undefined ? 'all keys would run' : `all keys would run (${formatCount(lastKeys)} in the last run)`;
}

export function exceedsCallsMax({ callsMax }: Task, { counts }: KeyForecast): string | undefined {
  if (callsMax === undefined || !counts || counts.called <= callsMax) return undefined;
  return `the run ${counts.isUpperBound ? 'may' : 'would'} fail, because "cache.callsMax" is ${formatCount(callsMax)}`;
}
