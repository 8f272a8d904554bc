/** Each record is charged to a budget, so that a flood displaces only records of the same caller and the same kind. */
import { type AuditRecord, LOGIN } from '../contract.ts';

export type Subject = Omit<AuditRecord, 'id' | 'atMs' | 'lastAtMs' | 'count'>;

export interface Limits {
  /** New records in one process and window. */
  readonly perWindow: number;
  readonly stored: number;
  /** The length of each text. */
  readonly characters: number;
}

export const ANONYMOUS_LIMITS: Limits = { perWindow: 60, stored: 20_000, characters: 200 };
/** The length fits the longest name of an object in S3. */
export const IDENTIFIED_LIMITS: Limits = { perWindow: 6_000, stored: 1_000_000, characters: 1_200 };

const ANONYMOUS = 'anonymous ';

export function budgetOf({ entrance, user, owner, key, action, outcome }: Subject): string {
  // A refused login may name a key, but has not proved it.
  if (key === '' || (action === LOGIN && outcome === 'refused')) return `${ANONYMOUS}${entrance} ${outcome}`;
  // Callers choose the names of delegated keys and the actions of commands, so neither may open a new budget.
  return `${owner || user || key} ${entrance} ${outcome}${entrance === 'command' ? '' : ` ${action}`}`;
}

export const isAnonymous = (budget: string): boolean => budget.startsWith(ANONYMOUS);
export const limitsOf = (budget: string): Limits => (isAnonymous(budget) ? ANONYMOUS_LIMITS : IDENTIFIED_LIMITS);

/** The notice of a loss that may concern any user. */
export const lossOf = (reason: string): Subject => ({
  entrance: 'audit',
  user: '',
  owner: '',
  key: '',
  address: '',
  action: '',
  resource: '',
  outcome: 'lost',
  reason,
});
