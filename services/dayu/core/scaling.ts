/**
 * The autoscaler: decides how many instances an application's role gets by its scaling rule. The input is the total load of all instances, so a new
 * instance does not change it and there is no feedback loop. The role scales up only if more instances were needed for several seconds, and down only
 * if fewer were enough for all of `calmMs`. If the samples of that time have a gap, nothing changes.
 */
import type { Scaling, ScalingRule } from '../scaling-contract.ts';

export interface Sample {
  atMs: number;
  /** Total over all instances: concurrent requests, requests per second, files, or percent of one instance's CPU share. */
  load: number;
}

/** A load peak must last this long to add instances. */
const PEAK_MS = 4_000;
/** A longer time between two samples is a gap, during which the load is unknown. */
export const GAP_MS = 15_000;
/** Headroom required for scaling down; without it, the next small rise would scale up again. */
const HEADROOM = 0.1;

export function wantedByRule(rule: ScalingRule, current: number, samples: readonly Sample[], nowMs: number): number {
  const { target, min, max, calmMs } = rule;
  const clamp = (count: number): number => Math.min(Math.max(count, min), max);
  const needed = ({ load }: Sample): number => Math.ceil(load / target);
  const bounded = clamp(current);
  const newest = samples.at(-1);
  if (bounded !== current || !newest || nowMs - newest.atMs > GAP_MS) return bounded;

  // Scale up from zero at once, because a request is waiting.
  if (current === 0) return clamp(needed(newest));
  const peak = samplesOfLast(PEAK_MS, samples, nowMs);
  if (peak) {
    const more = clamp(Math.min(...peak.map(needed)));
    if (more > current) return more;
  }
  const calm = samplesOfLast(calmMs, samples, nowMs);
  if (!calm) return current;
  return Math.min(current, clamp(Math.max(...calm.map(({ load }) => Math.ceil(load / (target * (1 - HEADROOM)))))));
}

/** The samples of the last `ms`; undefined if they do not cover that time without a gap. */
function samplesOfLast(ms: number, samples: readonly Sample[], nowMs: number): readonly Sample[] | undefined {
  const first = samples.findLastIndex(({ atMs }) => atMs <= nowMs - ms);
  if (first < 0) return undefined;
  const covering = samples.slice(first);
  return covering.every(({ atMs }, i) => (covering[i + 1]?.atMs ?? nowMs) - atMs <= GAP_MS) ? covering : undefined;
}

/** Drops the samples that no later decision can need. */
export function keptSamples({ calmMs }: ScalingRule, samples: readonly Sample[], nowMs: number): Sample[] {
  const first = samples.findLastIndex(({ atMs }) => atMs <= nowMs - Math.max(calmMs, PEAK_MS));
  return samples.slice(Math.max(0, first));
}

/** The roles that scale by concurrent requests or by request rate, which the routers must report. */
export function scaledByRequests(scaling: Scaling): string[] {
  return Object.entries(scaling).flatMap(([role, { by }]) => (by === 'requests' || by === 'rate' ? [role] : []));
}
