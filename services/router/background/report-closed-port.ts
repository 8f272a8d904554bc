import { hostname } from 'node:os';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { CLOSED_PORTS_PATH, type ClosedPort } from '../../dayu/contract.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';

/** Tells Dayu's master that this router cannot open a TCP port, by an ephemeral Nuwa node that lasts until the port is open or no longer wanted. */
export async function reportClosedPort(
  nuwa: Pick<NuwaClient, 'present'>,
  found: Omit<ClosedPort, 'host'>,
  { resolved, log }: { resolved: Promise<unknown>; log: Logger },
): Promise<void> {
  const closed: ClosedPort = { ...found, host: hostname() };
  try {
    const presence = await nuwa.present(`${CLOSED_PORTS_PATH}/${newId()}`, Buffer.from(JSON.stringify(closed)));
    await resolved;
    await presence.unregister();
  } catch (error) {
    log.warn({ error, ...closed }, 'router.closed_port_not_reported');
  }
}
