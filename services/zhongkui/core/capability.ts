/**
 * Parses, validates and compares capabilities. They add up: a holder may do everything that any of them allows. So a delegated (child) capability is
 * *narrower* if each of its operations is allowed by some capability of the parent token, not necessarily the same one.
 */
import { type Capability, OPERATIONS, type Operation, ZhongkuiError } from '../contract.ts';
import { formatLimits, isWithinLimits, limitsProblem, parseLimits } from './limits.ts';
import { covers, resourceProblem, truncate } from './resource.ts';

/** Maximum number of capabilities per token. All are scanned the first time that a caller names a resource. */
export const CAPABILITIES_MAX = 64;

/** The first capability that allows this operation. `resource` must be canonical. */
export function coveringCapability(capabilities: readonly Capability[], operation: string, resource: string): Capability | undefined {
  for (const capability of capabilities)
    if (capability.operations.includes(operation as Operation) && covers(capability.resource, resource)) return capability;
  return undefined;
}

/** Whether each operation of the child is allowed by one of the parents, for the child's whole prefix and with limits that are no stricter. */
export function isNarrower(child: Capability, parents: readonly Capability[]): boolean {
  return child.operations.every((operation) =>
    parents.some(
      ({ resource, operations, limits }) =>
        operations.includes(operation) && covers(resource, child.resource) && isWithinLimits(child.limits, limits),
    ),
  );
}

/** Returns `wanted` if `parents` allow all of it. Otherwise throws. */
export function assertNarrower(parents: readonly Capability[], wanted: readonly Capability[]): readonly Capability[] {
  const wider = wanted.find((capability) => !isNarrower(capability, parents));
  if (wider) throw new ZhongkuiError('TokenWidened', `${formatCapability(wider)} is not allowed by the token that it is delegated from`);
  return wanted;
}

/** The problem with these capabilities; undefined if a token may contain them. */
export function capabilitiesProblem(capabilities: readonly Capability[]): string | undefined {
  if (capabilities.length > CAPABILITIES_MAX) return `a token has at most ${CAPABILITIES_MAX} capabilities`;
  for (const { resource, operations, limits } of capabilities) {
    const problem = resourceProblem(resource) ?? limitsProblem(limits);
    if (problem !== undefined) return `${JSON.stringify(truncate(String(resource)))} ${problem}`;
    if (operations.length === 0) return `${truncate(resource)} has no operation`;
    if (new Set(operations).size < operations.length) return `${truncate(resource)} lists an operation twice`;
    const unknown = operations.find((operation) => !OPERATIONS.includes(operation));
    if (unknown !== undefined) return `${JSON.stringify(truncate(String(unknown)))} is not one of ${OPERATIONS.join(', ')}`;
  }
  return undefined;
}

export function checkCapabilities(capabilities: readonly Capability[]): readonly Capability[] {
  const problem = capabilitiesProblem(capabilities);
  if (problem !== undefined) throw new ZhongkuiError('InvalidCapability', problem);
  return capabilities;
}

/** Parses `pangu://local/books:read,write;callsPerSecond=10`. The last `:` ends the resource. */
export function parseCapability(text: string): Capability {
  const colon = text.lastIndexOf(':');
  const resource = text.slice(0, colon);
  if (colon < 0 || text.startsWith('//', colon + 1))
    throw new ZhongkuiError('InvalidCapability', `${JSON.stringify(truncate(text))} is not <resource>:<operation>,<operation>`);
  const [operations, ...rest] = text.slice(colon + 1).split(';');
  const limits = parseLimits(rest);
  if (typeof limits === 'string') throw new ZhongkuiError('InvalidCapability', `${JSON.stringify(truncate(text))}: ${limits}`);
  const capability: Capability = { resource, operations: operations!.split(',') as Operation[], ...(limits && { limits }) };
  checkCapabilities([capability]);
  return capability;
}

export const formatCapability = ({ resource, operations, limits }: Capability): string =>
  `${resource}:${operations.join(',')}${formatLimits(limits)}`;
