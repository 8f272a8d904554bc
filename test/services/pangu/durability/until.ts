import { setTimeout as delay } from 'node:timers/promises';

/** Longer than the pause before an undecided spare replica is checked again. */
const LIMIT_MS = 90_000;

/** Polls until `holds` returns true. It works outside of Vitest too. */
export async function until(failure: string | (() => string), holds: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + LIMIT_MS;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(typeof failure === 'string' ? failure : failure());
    await delay(50);
  }
}
