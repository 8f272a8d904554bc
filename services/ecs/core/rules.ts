/**
 * Firewall rules of guests. A record's `ports` are inbound rules, whose sources are guests, groups of guests, NODES (all cluster hosts) or OUTSIDE
 * (through a `routerPort`). Its `reaches` are outbound rules, to addresses that are otherwise blocked.
 */
import { EcsError, type Guest, NODES, OUTSIDE } from '../contract.ts';
import type { Rule } from '../work-contract.ts';
import { contains } from './addresses.ts';

type GuestNames = Pick<Guest, 'name' | 'group'>;
type Rules = Pick<Guest, 'ports' | 'reaches'>;

export const hasNameOrGroup = (guest: GuestNames, name: string): boolean => guest.name === name || guest.group === name;

export const mayReach = (from: GuestNames, { ports }: Pick<Guest, 'ports'>, port: number): boolean =>
  ports.some((inbound) => inbound.port === port && inbound.from.some((name) => hasNameOrGroup(from, name)));

export const bridgedPorts = ({ ports }: Pick<Guest, 'ports'>): number[] =>
  ports.filter(({ from }) => from.includes(NODES)).map(({ port }) => port);

/** The links of a guest: the ports of other guests that it may reach. */
export function linksOf(from: Guest, all: readonly Guest[]): { to: Guest; port: number }[] {
  return all
    .filter(({ id }) => id !== from.id)
    .flatMap((to) => to.ports.filter(({ port }) => mayReach(from, to, port)).map(({ port }) => ({ to, port })));
}

export const linkName = ({ to, port }: { to: GuestNames; port: number }): string => `${to.name}:${port}`;

export function hasRule({ ports, reaches }: Rules, { port, from, to }: Pick<Rule, 'port' | 'from' | 'to'>): boolean {
  if (from === undefined) return reaches.some((each) => each.network === to && each.port === port);
  const inbound = ports.find((each) => each.port === port);
  return from === OUTSIDE ? inbound?.routerPort !== undefined : (inbound?.from.includes(from) ?? false);
}

/** The other rules that allow some or all of the same traffic, each as `<from> <to:port>`. `all`: the cluster's guests. */
export function overlappingRules(
  guest: Guest,
  { port, from, to }: Pick<Rule, 'port' | 'from' | 'to'>,
  all: readonly GuestNames[],
): string[] {
  if (from === undefined)
    return guest.reaches
      .filter((each) => each.port === port && each.network !== to && (contains(each.network, to!) || contains(to!, each.network)))
      .map(({ network }) => `${guest.name} ${network}:${port}`);
  const sources = all.filter((each) => hasNameOrGroup(each, from));
  return (guest.ports.find((each) => each.port === port)?.from ?? [])
    .filter((name) => name !== from && sources.some((each) => hasNameOrGroup(each, name)))
    .map((name) => `${name} ${guest.name}:${port}`);
}

const RULES_MAX = 100;

/** Adds or removes a rule. For OUTSIDE, the caller must have chosen `routerPort`. Errors: NotPossible. */
export function withRule({ ports, reaches }: Rules, rule: Omit<Rule, 'machine' | 'user'>): Rules {
  const { allow, port, from, to } = rule;
  if (allow && !hasRule({ ports, reaches }, rule) && ports.length + reaches.length >= RULES_MAX)
    throw new EcsError('NotPossible', `a guest can have rules for ${RULES_MAX} ports`);
  if (from === undefined) {
    const others = reaches.filter((each) => each.network !== to || each.port !== port);
    return { ports, reaches: allow ? [...others, { network: to!, port }] : others };
  }
  const before = ports.find((each) => each.port === port) ?? { port, from: [] };
  const after =
    from === OUTSIDE
      ? { ...before, routerPort: allow ? rule.routerPort : undefined }
      : { ...before, from: [...before.from.filter((name) => name !== from), ...(allow ? [from] : [])] };
  return { ports: [...ports.filter((each) => each !== before), after].filter(hasSources).sort((a, b) => a.port - b.port), reaches };
}

/** Removes names from the rules, so that a later guest with the name of a removed one does not inherit its access. */
export function withoutNames(ports: Guest['ports'], names: readonly string[]): Guest['ports'] {
  return ports.map((inbound) => ({ ...inbound, from: inbound.from.filter((name) => !names.includes(name)) })).filter(hasSources);
}

const hasSources = ({ from, routerPort }: Guest['ports'][number]): boolean => from.length > 0 || routerPort !== undefined;
