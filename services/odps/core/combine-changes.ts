/** A job may load several partitions of one table. They become one change, and so one version. */
import { SqlError } from '../contract.ts';
import { isLoadChange, type LoadChange } from './load-change.ts';
import { overlap, type TableChange } from './table-change.ts';

/** The changes of each table, in the order in which they are applied. Errors: InvalidSql. */
export function changesByTable(changes: readonly TableChange[]): Map<string, TableChange[]> {
  const byTable = new Map<string, TableChange[]>();
  for (const change of changes) byTable.set(change.table, [...(byTable.get(change.table) ?? []), change]);
  for (const [name, own] of byTable) {
    const loads = own.filter(isLoadChange);
    if (loads.length > 0) byTable.set(name, [...own.filter((change) => !isLoadChange(change)), combineLoads(loads)]);
  }
  return byTable;
}

/** @param loads of one table. Each has retyped the same files, so those of the first count. Errors: InvalidSql. */
export function combineLoads(loads: readonly LoadChange[]): LoadChange {
  const first = loads[0]!;
  const others = loads.slice(1);
  if (others.length === 0) return first;
  refuseOverlap(first.table, loads);
  const withoutValues = first.layout.columns
    .map(({ id }) => id)
    .filter((id) => loads.every(({ inferred }) => inferred?.withoutValues.includes(id)));
  return {
    ...first,
    expects: { ...first.expects, columns: [...first.expects.columns, ...others.flatMap(({ expects }) => expects.columns)] },
    partition: undefined,
    remove: { paths: first.remove.paths, scope: { kind: 'partitions', partitions: loads.map(({ partition = [] }) => partition) } },
    add: loads.flatMap(({ add }) => add),
    schema: loads.find(({ schema }) => schema)?.schema,
    inferred: first.inferred && { ...first.inferred, withoutValues },
  };
}

function refuseOverlap(name: string, loads: readonly LoadChange[]): void {
  const keepsRows = loads.some(({ kind }) => kind !== 'overwrite');
  const overlaps = loads.some((load, i) => loads.slice(0, i).some((other) => overlap(load.partition, other.partition)));
  if (keepsRows || overlaps)
    throw new SqlError('InvalidSql', `two tasks replace the same rows of the table ${name}; give each a partition of its own`);
}
