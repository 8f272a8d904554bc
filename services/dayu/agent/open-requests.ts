import { ignoreCodes } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { REQUESTS_PATH, requestsPrefixOf } from '../requests-contract.ts';

const POLL_MS = 250;

/** Waits until no router has a request in flight to a deregistered instance, so that it can be stopped. Routers list such requests in Nuwa. */
export async function untilRequestsDrained(
  nuwa: Pick<NuwaClient, 'list'>,
  instance: { host: string; port: number },
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted && (await hasRequests(nuwa, requestsPrefixOf(instance)))) await pause(POLL_MS, signal);
}

async function hasRequests(nuwa: Pick<NuwaClient, 'list'>, prefix: string): Promise<boolean> {
  const listed = await nuwa.list(REQUESTS_PATH).catch(ignoreCodes('NoNode'));
  return listed?.children.some(({ path }) => path.startsWith(`${REQUESTS_PATH}/${prefix}`)) ?? false;
}
