import { parseCapability } from '../../services/zhongkui/client.ts';
import { type Capability, ZhongkuiError } from '../../services/zhongkui/contract.ts';
import { ROLES } from './all.ts';

/** Parses a capability (a resource URI and operations) as users type it. Errors: InvalidCapability, also for a URI scheme that no role protects. */
export function readCapability(text: string): Capability {
  const capability = parseCapability(text);
  const schemes = [...ROLES.values()].flatMap(({ resourceScheme }) => (resourceScheme ? [`${resourceScheme}://`] : []));
  if (schemes.some((scheme) => capability.resource.startsWith(scheme))) return capability;
  throw new ZhongkuiError('InvalidCapability', `${capability.resource} does not begin with one of ${schemes.join(', ')}`);
}
