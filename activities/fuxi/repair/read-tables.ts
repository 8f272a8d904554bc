import { assertInvariant } from '../../../services/base/assert.ts';
import { hasCode } from '../../../services/base/errors.ts';
import type { PartitionedRows } from '../../../services/fuxi/tables-contract.ts';
import type { StoredTables } from '../../../services/repair/core/stored-tables.ts';
import type { PlannerSources } from './sources.ts';

/** Reads the tables that a decision may ask for. One that the caller may not read is refused only if it is needed. */
export async function readTables(readTable: PlannerSources['readTable'], names: Iterable<string>): Promise<StoredTables> {
  const found = new Map<string, PartitionedRows | Error | undefined>();
  for (const name of new Set(names))
    found.set(name, await readTable(name).catch((error) => (hasCode(error, 'PermissionDenied') ? error : Promise.reject(error))));
  return (name) => {
    assertInvariant(found.has(name), `the table ${name} was not read`);
    const table = found.get(name);
    if (table instanceof Error) throw table;
    return table;
  };
}
