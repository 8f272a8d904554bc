/**
 * Decides which instance gets the router's TCP connections. Only a database's primary accepts writes, so each instance registers whether it is the
 * primary. During a failover, two instances may briefly claim to be; the later claim wins.
 */
import { type Instance, isSameInstance, type Service } from './services.ts';

type Instances = Pick<Service, 'instances'>;

export const primaryOf = ({ instances }: Instances): Instance | undefined => [...instances].findLast(({ isPrimary }) => isPrimary);

/** The instances that can get a new connection: the primary, or else all that are not marked as standbys. */
export function tcpTargetsOf(service: Instances): ReadonlySet<Instance> {
  const primary = primaryOf(service);
  return new Set(primary ? [primary] : [...service.instances].filter(({ isPrimary }) => isPrimary === undefined));
}

/** Whether this instance's connections must close because it is not the primary. A process that registered again counts as the same instance. */
export function isNoLongerPrimary(instance: Instance, service: Instances): boolean {
  const primary = primaryOf(service);
  return primary ? !isSameInstance(primary, instance) : instance.isPrimary === false;
}
