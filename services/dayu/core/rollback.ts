/**
 * What a rollback changes besides the code. Plain settings return to what the version ran with, since a new value may be what is wrong. Secrets and addresses
 * stay as they are now: an earlier password may be revoked, and an earlier address leads to a database or service that was replaced.
 */
import type { Configuration, Descriptor, Instances } from '../contract.ts';
import { wantedInstances } from './instances.ts';

type Variables = Omit<Configuration, 'version'>;

const ADDRESS = /^[a-z][a-z0-9+.:-]*:\/\//i;

const isKeptIn = ({ values, secrets = {} }: Variables, name: string): boolean =>
  Object.hasOwn(secrets, name) || ADDRESS.test(values[name] ?? '');

/** The secrets and addresses: variables that may lead to a database or another service. */
export const bindingsIn = (variables: Variables): string[] =>
  Object.keys({ ...variables.values, ...variables.secrets }).filter((name) => isKeptIn(variables, name));

/** The variables for a version that ran with `earlier`. Addresses are those that run, because a rollout may have failed with the newest ones. */
export function rollbackVariables({ earlier, running, newest }: Record<'earlier' | 'running' | 'newest', Variables>): Variables {
  const { secrets } = newest;
  const isKept = (name: string): boolean => [earlier, running, newest].some((each) => isKeptIn(each, name));
  // A secret that has become a plain value is only in the newest configuration.
  const replacesSecret = (name: string): boolean => Object.hasOwn(running.secrets ?? {}, name);
  const values = [
    ...Object.entries(earlier.values).filter(([name]) => !isKept(name)),
    ...Object.entries(running.values).filter(([name]) => isKept(name)),
    ...Object.entries(newest.values).filter(([name]) => replacesSecret(name)),
  ].filter(([name]) => !Object.hasOwn(secrets ?? {}, name));
  return { values: Object.fromEntries(values), ...(secrets ? { secrets } : {}) };
}

/** The names of the variables that differ. A secret that is set to the same text again keeps its encrypted form. */
export function changedVariables(a: Variables, b: Variables): string[] {
  const [left, right] = [a, b].map(({ values, secrets }) => ({ ...values, ...secrets }));
  return Object.keys({ ...left, ...right })
    .filter((name) => left![name] !== right![name])
    .sort();
}

/** One line for each variable that changes from `running` to `next`, and for each that does not return to `earlier`. Secrets and addresses are only named. */
export function describeVariables({ running, earlier, next }: Record<'running' | 'earlier' | 'next', Variables>): string[] {
  const changed = changedVariables(running, next);
  const describe = (name: string): string => {
    if ([running, earlier, next].some((each) => isKeptIn(each, name)))
      return `${name} takes its newest value, which has passed no rollout yet`;
    const [from, to] = [running, next].map(({ values }) => (Object.hasOwn(values, name) ? JSON.stringify(values[name]) : 'not set'));
    return `${name}: ${from} → ${to}`;
  };
  const kept = changedVariables(earlier, next).filter((name) => !changed.includes(name));
  return [...changed.map(describe), ...kept.map((name) => `${name} stays as it is now`)];
}

/** One line for each role that starts, ends, or gets another number of instances. */
export function describeRoles(from: Descriptor, to: Descriptor, scale: Instances | undefined): string[] {
  const [before, after] = [from, to].map((descriptor) => wantedInstances(descriptor, scale));
  return Object.keys({ ...from.roles, ...to.roles }).flatMap((role) => {
    if (!Object.hasOwn(to.roles, role)) return `the role ${role} ends`;
    if (!Object.hasOwn(from.roles, role)) return `the role ${role} starts`;
    const [was, is] = [before, after].map((counts) => counts?.[role] ?? 'one on each node');
    return was === is ? [] : `instances of ${role}: ${was} → ${is}`;
  });
}
