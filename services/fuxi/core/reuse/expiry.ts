/** Decides which of a job's kept data has expired. The budget may remove any of it sooner. */

import { DAY_MS } from '../../../base/units.ts';
import { CACHE_PREFIX } from './call-cache.ts';
import { KEPT_DAYS } from './kept-outputs.ts';

const KEPT_MS = KEPT_DAYS * DAY_MS;

interface Entry {
  path: string;
  /** Its last use. */
  modifiedAtMs: number;
}

const isPaid = ({ path }: Entry): boolean => path.slice(path.lastIndexOf('/') + 1).startsWith(CACHE_PREFIX);

const lastUseOf = (entries: readonly Entry[]): number => entries.reduce((last, { modifiedAtMs }) => Math.max(last, modifiedAtMs), 0);

/** The call cache lasts as long as anything of its job does. */
export function expiredEntries<Each extends Entry>(entries: readonly Each[], nowMs: number, isScheduled: boolean): Each[] {
  const outputs = entries.filter((entry) => !isPaid(entry));
  // With a schedule, outputs age only when a run ends, so that those of a monthly job serve its next run.
  const oldestMs = (isScheduled ? lastUseOf(outputs) : nowMs) - KEPT_MS;
  if (!isScheduled && lastUseOf(entries) < oldestMs) return [...entries];
  return outputs.filter(({ modifiedAtMs }) => modifiedAtMs < oldestMs);
}
