import type { Reason } from '../contract.ts';

const PREDICATES: Readonly<Record<Exclude<Reason['kind'], 'untracked' | 'programChanged'>, string>> = {
  outputChanged: 'was changed after it was published',
  outputGone: 'was removed',
  inputNew: 'is new',
  inputChanged: 'changed',
  inputGone: 'is gone',
  inputStale: 'is stale',
  unversioned: 'has no version',
  inputUnknown: 'may be stale',
};

export const ONLY_LAST_MERGE = 'this covers the last merge; the inputs of the rows that it has kept are not checked';

/** Such as `/orders/a.csv changed (and 7 more)`. */
export function describeReason({ kind, subject, more }: Reason): string {
  const hidden = 'an input that you may not read';
  const sentence =
    kind === 'untracked' || kind === 'programChanged'
      ? (subject ?? `${hidden} may have changed`)
      : `${subject ?? hidden} ${PREDICATES[kind]}`;
  return more ? `${sentence} (and ${more} more)` : sentence;
}
