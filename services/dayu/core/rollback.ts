/**
 * Decides which variables a rollback restores. Plain settings return to the values that the earlier version ran with, since a new value may be the
 * fault. Secrets and URLs keep their current values: an earlier password may be revoked, and an earlier URL may lead to a replaced service.
 */
import type { Configuration, Descriptor, Instances } from '../contract.ts';
import { wantedInstances } from './instances.ts';

type Variables = Omit<Configuration, 'version'>;

const URL_START = /^[a-z][a-z0-9+.:-]*:\/\//i;

const AWS_ENDPOINTS = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL_DYNAMODB'];
/** The plain variables of a bound bucket or table. Each stays with its endpoint. */
const ENDPOINTS_OF = new Map<string, readonly string[]>([
  ['S3_BUCKET', ['AWS_ENDPOINT_URL_S3']],
  ['DYNAMODB_TABLE', ['AWS_ENDPOINT_URL_DYNAMODB']],
  ['AWS_REGION', AWS_ENDPOINTS],
  ['AWS_DEFAULT_REGION', AWS_ENDPOINTS],
]);

const isBinding = ({ values, secrets = {} }: Variables, name: string): boolean =>
  Object.hasOwn(secrets, name) ||
  URL_START.test(values[name] ?? '') ||
  (name in values && (ENDPOINTS_OF.get(name) ?? []).some((endpoint) => endpoint in values));

/** Names of the secrets and URLs ("bindings"): variables that may point to a database or another service. */
export const bindingsIn = (variables: Variables): string[] =>
  Object.keys({ ...variables.values, ...variables.secrets }).filter((name) => isBinding(variables, name));

/** The variables for a rollback to a version that ran with `earlier`. URLs come from `running`, because `newest` may have failed a rollout. */
export function rollbackVariables({ earlier, running, newest }: Record<'earlier' | 'running' | 'newest', Variables>): Variables {
  const { secrets } = newest;
  const isKept = (name: string): boolean => [earlier, running, newest].some((each) => isBinding(each, name));
  // A secret that has become a plain value is only in the newest configuration.
  const replacesSecret = (name: string): boolean => Object.hasOwn(running.secrets ?? {}, name);
  const values = [
    ...Object.entries(earlier.values).filter(([name]) => !isKept(name)),
    ...Object.entries(running.values).filter(([name]) => isKept(name)),
    ...Object.entries(newest.values).filter(([name]) => replacesSecret(name)),
  ].filter(([name]) => !Object.hasOwn(secrets ?? {}, name));
  return { values: Object.fromEntries(values), ...(secrets ? { secrets } : {}) };
}

/** The names of the variables that differ. Secrets compare in encrypted form, which stays the same if a secret is set to the same text again. */
export function changedVariables(a: Variables, b: Variables): string[] {
  const [left, right] = [a, b].map(({ values, secrets }) => ({ ...values, ...secrets }));
  return Object.keys({ ...left, ...right })
    .filter((name) => left![name] !== right![name])
    .sort();
}

/** One line for each variable that changes from `running` to `next`, or does not return to `earlier`. Hides the values of secrets and URLs. */
export function describeVariables({ running, earlier, next }: Record<'running' | 'earlier' | 'next', Variables>): string[] {
  const changed = changedVariables(running, next);
  const describe = (name: string): string => {
    if ([running, earlier, next].some((each) => isBinding(each, name)))
      return `${name} takes its newest value, which has passed no rollout yet`;
    const [from, to] = [running, next].map(({ values }) => (Object.hasOwn(values, name) ? JSON.stringify(values[name]) : 'not set'));
    return `${name}: ${from} → ${to}`;
  };
  const kept = changedVariables(earlier, next).filter((name) => !changed.includes(name));
  return [...changed.map(describe), ...kept.map((name) => `${name} stays as it is now`)];
}

/** One line for each role that starts, ends, or gets another number of instances. A descriptor is a release's `dayu.json`; `scale` has counts. */
export function describeRoles(from: Descriptor, to: Descriptor, scale: Instances | undefined): string[] {
  const [before, after] = [from, to].map((descriptor) => wantedInstances(descriptor, scale));
  return Object.keys({ ...from.roles, ...to.roles }).flatMap((role) => {
    if (!Object.hasOwn(to.roles, role)) return `the role ${role} ends`;
    if (!Object.hasOwn(from.roles, role)) return `the role ${role} starts`;
    const [was, is] = [before, after].map((counts) => counts?.[role] ?? 'one on each node');
    return was === is ? [] : `instances of ${role}: ${was} → ${is}`;
  });
}
