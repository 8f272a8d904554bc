import { hasCode } from '../base/errors.ts';
import { checkCapabilities, parseResource } from '../zhongkui/client.ts';
import { type AccessKey, AccessKeyError } from './contract.ts';

/** Validates the rights (capabilities) for an access key: each must name a resource of this cluster in canonical form. Errors: InvalidRights. */
export function checkRights(capabilities: AccessKey['capabilities'], cluster: string): void {
  try {
    checkCapabilities(capabilities);
  } catch (error) {
    throw hasCode(error, 'InvalidCapability') ? new AccessKeyError('InvalidRights', error.reason, { cause: error }) : error;
  }
  const other = capabilities.find(({ resource }) => parseResource(resource).cluster !== cluster);
  if (other)
    throw new AccessKeyError('InvalidRights', `an access key is for resources of the cluster ${cluster}, not for ${other.resource}`);
}
