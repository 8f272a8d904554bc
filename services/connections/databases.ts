import type { Connect, DatabaseKind } from './database-contract.ts';

/** Loads all of a driver's code, so that the process may lose the right to read it before it connects. */
export async function loadDriver(kind: DatabaseKind): Promise<Connect> {
  return (kind === 'postgres' ? await import('./postgres/session.ts') : await import('./mysql/session.ts')).connect;
}
