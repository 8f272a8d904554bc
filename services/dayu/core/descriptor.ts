import { schemaProblems } from '../../base/problems.ts';
import { type Descriptor, descriptorSchema, type Problem, type RoleDescriptor } from '../contract.ts';
import { leadsOutside } from './archive.ts';

export type ParsedDescriptor = { ok: true; descriptor: Descriptor } | { ok: false; problems: Problem[] };

/** Checks a package's descriptor, `dayu.json`. Returns all problems at once, or the descriptor with its defaults. */
export function parseDescriptor(document: unknown): ParsedDescriptor {
  const parsed = descriptorSchema.safeParse(document);
  if (!parsed.success) return { ok: false, problems: schemaProblems(parsed.error) };
  const { roles } = parsed.data;
  const problems = [
    ...(Object.keys(roles).length === 0 ? [{ path: 'roles', message: 'must hold at least one role' }] : []),
    ...Object.entries(roles).flatMap(([name, role]) => roleProblems(role, `roles.${name}`)),
    ...duplicatePorts(roles),
    ...partialCounts(roles),
  ];
  return problems.length > 0 ? { ok: false, problems } : { ok: true, descriptor: parsed.data };
}

function roleProblems({ command, health, primary, ports }: RoleDescriptor, at: string): Problem[] {
  const problems: Problem[] = [];
  const refuse = (path: string, message: string): void => void problems.push({ path: `${at}.${path}`, message });

  const kinds = (['http', 'tcp', 'command'] as const).filter((kind) => health[kind] !== undefined);
  if (kinds.length > 1) refuse('health', `has ${kinds.join(' and ')}, but only one is allowed`);
  for (const [at, check] of Object.entries({ 'health.http': health.http, 'health.tcp': health.tcp, primary })) {
    const port = check?.port;
    if (port === undefined || Object.hasOwn(ports, port)) continue;
    const names = Object.keys(ports);
    refuse(`${at}.port`, `there is no port "${port}"; ${names.length > 0 ? `the ports are ${names.join(', ')}` : 'the role has none'}`);
  }
  if (isOutside(command[0]!)) refuse('command[0]', `"${command[0]}" leads out of the package`);
  if (health.command && isOutside(health.command[0]!)) refuse('health.command[0]', `"${health.command[0]}" leads out of the package`);
  return problems;
}

/** Programs on the host (a name in PATH or an absolute path) are allowed. A relative path must stay inside the package. */
const isOutside = (program: string): boolean => program.includes('/') && !program.startsWith('/') && leadsOutside(program);

function partialCounts(roles: Descriptor['roles']): Problem[] {
  const without = Object.entries(roles).filter(([, { instances }]) => instances === undefined);
  if (without.length === 0 || without.length === Object.keys(roles).length) return [];
  return without.map(([role]) => ({ path: `roles.${role}.instances`, message: 'is missing: either all roles have it, or none' }));
}

function duplicatePorts(roles: Descriptor['roles']): Problem[] {
  const seen = new Map<number, string>();
  const problems: Problem[] = [];
  for (const [role, { ports }] of Object.entries(roles)) {
    for (const [name, port] of Object.entries(ports)) {
      if (port === 0) continue;
      const path = `roles.${role}.ports.${name}`;
      const first = seen.get(port);
      if (first) problems.push({ path, message: `is ${port}, which ${first} uses too` });
      else seen.set(port, path);
    }
  }
  return problems;
}
