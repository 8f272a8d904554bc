import { SERVICES_PATH } from '../../../services/nuwa/contract.ts';
import { covers, parseResource } from '../../../services/zhongkui/client.ts';
import type { Capability } from '../../../services/zhongkui/contract.ts';

/** These services run on the Nuwa servers or at a known address, so finding them needs no rights in Nuwa. */
const FOUND_BY_ADDRESS = ['nuwa', 'zhongkui'];

/** For `feitian key grant`: warns if a token cannot read the service registrations in Nuwa. Without that right it cannot find other services. */
export function discoveryWarning(capabilities: readonly Capability[]): string | undefined {
  const named = capabilities.map(({ resource }) => parseResource(resource)).find(({ scheme }) => !FOUND_BY_ADDRESS.includes(scheme));
  if (!named) return undefined;
  const services = `nuwa://${named.cluster}${SERVICES_PATH}`;
  if (capabilities.some(({ resource, operations }) => operations.includes('read') && covers(resource, services))) return undefined;
  return `without ${services}:read it cannot find the servers of ${named.scheme}; grant it again with this right added`;
}
