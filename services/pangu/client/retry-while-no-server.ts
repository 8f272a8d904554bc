import { hasCode } from '../../base/errors.ts';
import type { ClientContext } from './context.ts';

const TRIES = 6;
const PAUSE_MS = 1_000;

/** Retries a call to the masters on EIO (no chunk server is available), long enough for a server to restart. */
export async function retryWhileNoServer<T>(
  context: ClientContext,
  call: (attempt: number) => Promise<T>,
  isCancelled = (): boolean => false,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call(attempt);
    } catch (error) {
      if (!hasCode(error, 'EIO') || attempt === TRIES || isCancelled()) throw error;
      await context.clock.sleep(PAUSE_MS);
    }
  }
}
