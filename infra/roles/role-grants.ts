import type { Rights } from '../../services/roles/contract.ts';
import { type Capability, OPERATIONS } from '../../services/zhongkui/contract.ts';
import { ROLES, type RoleName, roleOf } from './all.ts';

/** Rights of every role: it needs a Nuwa session and a registration, and reads the revocations. */
const commonRights: Rights = (uriOf) => [
  { resource: uriOf('nuwa'), operations: ['read', 'write'] },
  { resource: uriOf('zhongkui', 'revoked'), operations: ['read'] },
];

/** The capabilities in a role's token: only those that it needs. The operation `peer` on a service means that the role is a part of that service. */
export function roleGrants(role: RoleName, cluster: string): Capability[] {
  const uriOf = (scheme: string, path = ''): string => `${scheme}://${cluster}/${path}`;
  return [...commonRights(uriOf), ...(roleOf(role).rights?.(uriOf) ?? [])];
}

/** The rights of a process with several roles: for each resource, all operations that any of the roles may use. */
export function combinedRoleGrants(roles: readonly RoleName[], cluster: string): Capability[] {
  const all = roles.flatMap((role) => roleGrants(role, cluster));
  const resources = [...new Set(all.map(({ resource }) => resource))];
  return resources.map((resource) => ({
    resource,
    operations: OPERATIONS.filter((operation) => all.some((each) => each.resource === resource && each.operations.includes(operation))),
  }));
}

/** Rights of the administrator: everything on every service. */
export function adminGrants(cluster: string): Capability[] {
  const schemes = [...ROLES.values()].flatMap(({ resourceScheme }) => resourceScheme ?? []);
  return schemes.map((scheme) => ({ resource: `${scheme}://${cluster}/`, operations: ['read', 'write', 'run', 'admin'] }));
}
