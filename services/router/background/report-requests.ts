import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { REQUESTS_PATH, requestsPrefixOf } from '../../dayu/requests-contract.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { Instance } from '../core/services.ts';

/**
 * Tells Dayu's agent not to stop a deregistered instance yet, because this router has requests in flight there. The sign is an ephemeral Nuwa node
 * (`present`), which lasts until `answered` resolves.
 */
export async function reportRequests(
  nuwa: Pick<NuwaClient, 'present'>,
  instance: Instance,
  { answered, log }: { answered: Promise<unknown>; log: Logger },
): Promise<void> {
  const { application, host, port } = instance;
  try {
    const presence = await nuwa.present(`${REQUESTS_PATH}/${requestsPrefixOf(instance)}${newId()}`, new Uint8Array());
    await answered;
    await presence.unregister();
  } catch (error) {
    log.warn({ error, application, host, port }, 'router.requests_not_reported');
  }
}
