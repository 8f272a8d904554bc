/**
 * Decides when a read is late, and whether a hedged request may be sent to another replica (Dean and Barroso, "The tail at scale", 2013). A read is
 * late when it takes longer than the 95th percentile of recent reads of similar size from the same node. So a node that is always slow does not cause
 * two requests each time, and a hanging node is noticed within the time of a slow read.
 *
 * If the whole cluster is slow, every read is late, and hedging would double the load. So a token bucket limits it: each read adds a twentieth of a
 * token, and a hedged request costs one. Tokens accumulate up to a maximum, for when a server with many running requests hangs.
 *
 * Invariant: for n reads there are at most n/20 + 32 hedged requests.
 */
const TOKENS_PER_READ = 0.05;
const TOKENS_MAX = 32;

/** Number of samples per node and size class: enough for a 95th percentile. */
const SAMPLES = 64;
const SAMPLES_MIN = 16;
/** The percentile is recomputed after this many reads, because sorting costs more than a small read. */
const RECOMPUTE_EVERY = 16;
const PERCENTILE = 0.95;
/** Limits of the hedging delay. The minimum covers a brief pause of a process; the maximum also applies to a node without good samples. */
const LATE_MS_MIN = 5;
const LATE_MS_MAX = 500;
/** A node seems to hang if this many reads in a row are overtaken by their hedged requests. One read in twenty is late by definition. */
const OVERTAKEN_MAX = 3;
/** Reads of up to one block are sampled separately, because larger ones take longer. */
const SMALL_BYTES_MAX = 64 * 1024;

interface Samples {
  readonly ms: number[];
  next: number;
  noted: number;
  lateAfterMs: number;
}

export class ReadTimes {
  readonly #samples = new Map<string, Samples>();
  /** Number of consecutive overtaken reads, by node. */
  readonly #overtaken = new Map<string, number>();
  #tokens = TOKENS_MAX;

  note(node: string, bytes: number, ms: number): void {
    this.#overtaken.delete(node);
    this.#add(node, bytes, ms);
  }

  /** Records that a hedged request finished first, after this read had taken `ms`. @returns whether the node seems to hang */
  noteOvertaken(node: string, bytes: number, ms: number): boolean {
    this.#add(node, bytes, ms);
    const times = (this.#overtaken.get(node) ?? 0) + 1;
    this.#overtaken.set(node, times);
    return times >= OVERTAKEN_MAX;
  }

  #add(node: string, bytes: number, ms: number): void {
    const key = keyOf(node, bytes);
    let samples = this.#samples.get(key);
    if (!samples) this.#samples.set(key, (samples = { ms: [], next: 0, noted: 0, lateAfterMs: LATE_MS_MAX }));
    samples.ms[samples.next] = ms;
    samples.next = (samples.next + 1) % SAMPLES;
    samples.noted++;
    if (samples.noted % RECOMPUTE_EVERY !== 0 || samples.ms.length < SAMPLES_MIN) return;
    const sorted = [...samples.ms].sort((a, b) => a - b);
    const late = sorted[Math.floor(sorted.length * PERCENTILE)]!;
    samples.lateAfterMs = Math.min(LATE_MS_MAX, Math.max(LATE_MS_MIN, late));
  }

  lateAfterMs(node: string, bytes: number): number {
    return this.#samples.get(keyOf(node, bytes))?.lateAfterMs ?? LATE_MS_MAX;
  }

  /** Adds one read's share to the hedging budget. Call it for each read. */
  refillBudget(): void {
    this.#tokens = Math.min(TOKENS_MAX, this.#tokens + TOKENS_PER_READ);
  }

  /** Takes a token for a hedged request; returns false if there is none. */
  takeToken(): boolean {
    // Allow for rounding: in floating point, twenty times 0.05 can add up to less than one.
    if (this.#tokens < 1 - 1e-9) return false;
    this.#tokens -= 1;
    return true;
  }
}

function keyOf(node: string, bytes: number): string {
  return bytes <= SMALL_BYTES_MAX ? `${node} small` : node;
}
