import type { Database } from '../../../../services/rds/contract.ts';
import { emptyDraft } from '../../../../services/rds/core/new-database.ts';
import type { DatabaseInstance } from '../../../../services/rds/keeper-contract.ts';

/** Three instances on a, b and c. */
export const shop = (more: Partial<Database> = {}): Database => ({
  ...emptyDraft({ database: 'shop', user: 'ann', instances: 3 }),
  ...{ id: 'abc', state: 'open', revision: 5, nodes: ['a', 'b', 'c'], port: 15_000, readPort: 15_001, createdAtMs: 1_000 },
  ...more,
});

export const follower = (node: string, isSynchronous = false, lagBytes = 0) => ({ node, isSynchronous, lagBytes });
export const standby = (node: string, more: Partial<DatabaseInstance> = {}): DatabaseInstance => ({
  node,
  state: 'standby',
  revision: 5,
  ...more,
});
export const primary = (more: Partial<DatabaseInstance> = {}): DatabaseInstance =>
  standby('a', { state: 'primary', isRouted: true, standbys: [follower('b', true), follower('c')], ...more });
