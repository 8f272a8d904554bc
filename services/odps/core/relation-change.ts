import type { RelationChange } from '../relations-contract.ts';
import { ALL_FILES, type TableChange } from './table-change.ts';

/** The change for what the task of a private database has reported. */
export function changeOfRelation(
  relation: RelationChange & Pick<TableChange, 'changedBy'>,
  creation: Pick<TableChange, 'owner' | 'newId'>,
): TableChange {
  const { name, base, spelling, schemaSpelling, columns, comment, content, changedBy, origin } = relation;
  const unchanged: TableChange = {
    table: name,
    expects: { kind: 'relation', etag: base },
    kind: 'describe',
    layout: { columns, partitionedBy: [] },
    remove: { paths: [] },
    add: [],
    carry: [],
    ...creation,
    spelling,
    schema: { spelling: schemaSpelling },
    programs: [],
    description: { comment },
    changedBy,
    origin,
  };
  if (content.kind === 'unchanged') return unchanged;
  if (content.kind === 'view') return { ...unchanged, kind: 'overwrite', remove: ALL_FILES, view: content };
  return { ...unchanged, kind: 'overwrite', remove: content.remove ? { paths: content.remove } : ALL_FILES, add: content.files };
}
