import type { Database } from '../contract.ts';

/** What the keeper of a database's instance should do: keep Postgres stopped (`rest`), run it, or upgrade it. A new duty first stops Postgres. */
export type Duty =
  | { kind: 'rest' }
  | { kind: 'run'; version: number; isReplicated: boolean }
  | { kind: 'upgrade'; from: number; to: number };

/** During a major upgrade only the instance on `upgrade.node` runs, and once `begun`, it upgrades the data. `isReplicated`: Patroni runs Postgres. */
export function dutyOf(database: Database | undefined, node: string): Duty {
  if (!database?.nodes.includes(node)) return { kind: 'rest' };
  const { version, isReplicated, upgrade } = database;
  if (upgrade && upgrade.node !== node) return { kind: 'rest' };
  return upgrade?.begun ? { kind: 'upgrade', from: version, to: upgrade.to } : { kind: 'run', version, isReplicated };
}
