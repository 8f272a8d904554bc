import { within } from '../../../services/base/within.ts';

/** Enough to print the result. */
const EXIT_DELAY_MS = 100;

let waiting = 0;

/**
 * Waits for a check of a cluster, but only for `ms`, and not once the report says that the cluster is unavailable: then the result is empty. Clients of
 * Nuwa and Temporal would retry for much longer and keep the process alive. So it exits soon after the report and the last check have ended.
 */
export async function abandonAfter<T>(ms: number, check: Promise<T[]>, report: Promise<{ isAvailable: boolean }>): Promise<T[]> {
  waiting++;
  const result = within(ms, check);
  result.catch(() => {});
  try {
    return (await report).isAvailable ? await result : [];
  } finally {
    setTimeout(() => --waiting === 0 && process.stdout.write('', () => process.exit()), EXIT_DELAY_MS).unref();
  }
}
