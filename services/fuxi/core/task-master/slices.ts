/**
 * Divides the instances of a task with `batches` by time (files-contract.ts). An attempt that would exceed its `sliceMs` leaves the units that it has
 * not begun. They are cut into slices, which are scheduled, retried and backed up like instances, and can be cut again. When its slices are done, the
 * instance runs once more, to write its output from the journal. That attempt computes whatever the journal lacks, so no decision here can change the
 * result.
 *
 * Each slice adds to the history, so there is a budget. A cut uses at most half of what is left, which makes slices shorter towards the end.
 */

import { quantity } from '../../../base/units.ts';
import type { AttemptCounts } from '../../batch-contract.ts';
import type { Rest, SliceOrder, UnitRange } from '../../files-contract.ts';
import { type BackupRule, stragglerAgeMs } from './backup.ts';
import { describeInstance, type Instance, newInstance } from './instance.ts';
import { noTimings, recordTiming } from './timings.ts';
/** For one workflow. */
export const SLICES_MAX = 600;
const SLICE_MS_MIN = 2_000;
/** The first estimate may rest on a single call, which also warms up. */
const FIRST_SLICES_MAX = 16;
/** A shorter slice is not cut again. */
const RECUT_MS_MIN = 10_000;
/** A new container may first install libraries and load a model. A slow slice has left its rest by then, so a backup is only for its last unit. */
const BACKUP_MS_MIN = 60_000;
/** While instances wait for containers, slices only help against an uneven end. With many of them waiting, that is far off. */
const BUSY = { sliceMs: 30_000, instancesMax: 50 };
/** The share of a slice's time that its set-up may take. */
const SETUP_SHARE = 0.05;

interface Division {
  /** The instance's own attempts have left the units from here on. */
  to: number;
  /** Rows that its slices have added to the task's progress. */
  recordsIn: number;
  /** One of its own attempts has finished the units before `to`. */
  hasSucceeded?: boolean;
}

export class Slices {
  /** The slices that are not done. */
  readonly open = new Set<Instance>();
  readonly #divisions = new Map<Instance, Division>();
  /** The durations of slices, with their units in place of bytes. */
  readonly #timings = noTimings();
  #budget: number;
  #done = 0;
  #msMin = SLICE_MS_MIN;

  constructor(budget: number) {
    this.#budget = budget;
  }

  isDivided(instance: Instance): boolean {
    return this.#divisions.has(instance);
  }

  of(instance: Instance): Instance[] {
    return [...this.open].filter(({ slice }) => slice!.of === instance);
  }

  /** @param waiting the whole instances that have no container */
  orderFor(instance: Instance, waiting: number): SliceOrder {
    const { slice } = instance;
    const range = slice && { slice: { from: slice.from, to: slice.to } };
    if (this.isDivided(instance)) return { collects: this.#divisions.get(instance)!.hasSucceeded };
    if (this.#budget < 2 || waiting > BUSY.instancesMax) return { ...range };
    if (!slice) return { sliceMs: waiting > 0 ? BUSY.sliceMs : SLICE_MS_MIN };
    return { ...range, sliceMs: Math.max(RECUT_MS_MIN, 2 * this.#targetMs(0)) };
  }

  /** Idempotent. @param undivided the unfinished instances without slices. @returns the reason, if it has made slices */
  cut(source: Instance, rest: Rest, undivided: number): string | undefined {
    const of = source.slice?.of ?? source;
    if (source.state === 'done') return undefined;
    if (!this.isDivided(of)) this.#divisions.set(of, { to: rest.to, recordsIn: 0 });
    const own = source.slice ?? this.#divisions.get(of)!;
    const [what, units] = [describeInstance(source), Math.min(own.to, rest.to) - rest.from];
    if (units <= 0) return undefined;
    own.to = rest.from;
    if (source.slice) source.slice.ms = 0;
    this.#msMin = Math.max(SLICE_MS_MIN, rest.setupMs / SETUP_SHARE);
    const wanted = Math.ceil(rest.ms / this.#targetMs(rest.ms * Math.max(1, undivided)));
    const count = Math.max(1, Math.min(wanted, units, rest.open, source.slice ? wanted : FIRST_SLICES_MAX));
    const bound = (i: number): number => rest.from + Math.floor((i * units) / count);
    for (let i = 0; i < count; i++)
      this.open.add({ ...newInstance(of.index, of.bytes, [], 0), slice: { of, from: bound(i), to: bound(i + 1), ms: rest.ms / count } });
    this.#budget -= count;
    return `${what} would need about ${Math.round(rest.ms / 1_000)} s more, so it keeps what it has done, and the rest goes to free containers in ${quantity(count, 'slice')}`;
  }

  #targetMs(moreMs: number): number {
    const totalMs = [...this.open].reduce((sum, { slice }) => sum + slice!.ms, moreMs);
    return Math.max(this.#msMin, Math.round(totalMs / Math.max(1, this.#budget / 2)));
  }

  /** Records an attempt that has only added to the journal. */
  finish(instance: Instance, { ms, recordsIn }: AttemptCounts): void {
    const { slice } = instance;
    const division = this.#divisions.get(slice?.of ?? instance)!;
    division.recordsIn += recordsIn;
    division.hasSucceeded ||= !slice;
    instance.state = slice ? 'done' : instance.live.size > 0 ? 'running' : 'waiting';
    if (!slice) return;
    this.open.delete(instance);
    this.#done++;
    if (recordsIn > 0) recordTiming(this.#timings, slice.to - slice.from, ms);
  }

  /** Call when an instance is done. @returns the rows that were counted for its slices */
  drop(instance: Instance): number {
    for (const slice of this.of(instance)) {
      slice.state = 'done';
      this.open.delete(slice);
    }
    return this.#divisions.get(instance)?.recordsIn ?? 0;
  }

  /** Holds back each divided instance until its slices are done. */
  holdInstances(): void {
    const held = new Set([...this.open].map(({ slice }) => slice!.of));
    for (const instance of this.#divisions.keys())
      if (instance.state === 'waiting' || instance.state === 'divided') instance.state = held.has(instance) ? 'divided' : 'waiting';
  }

  stragglerAgeMs(rule: BackupRule, { from, to }: UnitRange): number | undefined {
    if (this.#timings.finished.length === 0) return undefined;
    const ageMs = stragglerAgeMs({ rule, instances: this.#done + this.open.size, done: this.#done, timings: this.#timings }, to - from);
    return ageMs && Math.max(BACKUP_MS_MIN, ageMs);
  }
}
