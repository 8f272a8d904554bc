import type { GrantedBinding } from '../contract.ts';

export const groupOwner = (group: string): string => `group:${group}`;

/** A quota group and the groups above it, nearest first. `default` is not above the others. */
export function visibleGroups(group: string): string[] {
  const parts = group.split('/');
  return parts.map((_, i) => parts.slice(0, parts.length - i).join('/'));
}

/** The name under which a variable of a binding is stored, such as `bind:bucket=photos:AWS_SECRET_ACCESS_KEY`. */
export function bindingReference(binding: GrantedBinding, variable: string): string {
  const resources = (['database', 'bucket', 'table'] as const).flatMap((kind) => (binding[kind] ? `${kind}=${binding[kind]}` : []));
  return `bind:${resources.join(',')}${binding.isReadOnly ? ',read' : ''}:${variable}`;
}
