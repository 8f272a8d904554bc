import { setTimeout as sleep } from 'node:timers/promises';
import { ignoreCodes, tryOr } from '../base/errors.ts';
import type { PanguClient } from '../pangu/contract.ts';

const POLL_MS_MIN = 10;
const POLL_MS_MAX = 500;

/** Waits for a file that another instance of a gang writes. */
export async function awaitJson<Value>(pangu: PanguClient, path: string, signal?: AbortSignal): Promise<Value> {
  for (let pauseMs = POLL_MS_MIN; ; pauseMs = Math.min(POLL_MS_MAX, 2 * pauseMs)) {
    const bytes = await pangu.readFile(path).catch(ignoreCodes('ENOENT'));
    // The file is empty while it is being written.
    const value = tryOr((): Value => JSON.parse(String(bytes)), undefined);
    if (value) return value;
    await sleep(pauseMs, undefined, { signal });
  }
}
