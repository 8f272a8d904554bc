import { type CopyChange, changesRows } from '../copies-contract.ts';
import { ALL_FILES, type TableChange } from './table-change.ts';

/** The change for what a reader of a mirror has reported. */
export function changeOfCopy(copy: CopyChange, creation: Pick<TableChange, 'owner' | 'newId'>): TableChange {
  const { state, base, columns, comment, add, remove } = copy;
  const { name } = state.source;
  const kind = remove === 'all' ? 'overwrite' : 'merge';
  return {
    table: state.name,
    expects: { kind: 'copy', etag: base },
    kind: changesRows(copy) ? kind : 'describe',
    layout: { columns, partitionedBy: [] },
    remove: remove === 'all' ? ALL_FILES : { paths: remove },
    add,
    carry: [],
    ...creation,
    spelling: name === name.toLowerCase() ? null : name,
    schema: {},
    description: { comment, state },
    changedBy: state.changedBy,
  };
}
