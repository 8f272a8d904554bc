/** Reads the three forms of manifest that releases up to 0.5.0 have staged, and that their workers send to the commit. */

import { randomUUID } from 'node:crypto';
import type { StaleKeys, TableLoad } from '../../fuxi/tables-contract.ts';
import type { CopyChange } from '../copies-contract.ts';
import { changeOfCopy } from '../core/copy-change.ts';
import {
  changeOfLoad,
  type LoadChange,
  type LoadPlan,
  type ReplacedFiles,
  type RetypedFiles,
  withExpectedRows,
  withLoadedFiles,
  withReplacedFiles,
  withRetypedFiles,
} from '../core/load-change.ts';
import { changeOfRelation } from '../core/relation-change.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { ExpectedRows } from '../core/table-change.ts';
import type { RelationChange } from '../relations-contract.ts';

interface ReleasedLoad extends LoadPlan {
  owner: string;
  newId?: string;
  writer?: string;
  createsSchema?: true;
  files: TableFile[];
  rewritten?: RetypedFiles;
  changes?: { pathsHash: string; stale?: StaleKeys };
  merged?: ReplacedFiles & Pick<ExpectedRows, 'base'>;
}

interface ReleasedManifest {
  staged?: ReleasedLoad;
  mirror?: { owner: string; changes: CopyChange[] };
  relations?: { owner: string; changes: (RelationChange & { id: string })[] };
  /** The commit gets neither of these. */
  request?: TableLoad;
  pending?: { name: string; changedBy: string }[];
}

/** Converts a manifest, a draft or a `ManifestToCommit`, and keeps its other fields. One of today's form stays as it is. */
export function inCurrentForm<Current>(stored: object): Current {
  const { staged, mirror, relations, request, pending = [], ...others } = stored as ReleasedManifest;
  if (staged) {
    const change = changeOfReleasedLoad({ ...staged, writer: staged.writer ?? request?.destination.writer });
    const keyed = staged.changes?.stale && staged.changes;
    return { ...others, changes: [change], load: request && { request, keyed } } as Current;
  }
  if (mirror) {
    const changes = mirror.changes.map((copy) => changeOfCopy(copy, { owner: mirror.owner, newId: randomUUID() }));
    return { ...others, changes } as Current;
  }
  if (!relations) return stored as Current;
  const changedBy = new Map(pending.map((table) => [table.name, table.changedBy]));
  const changes = relations.changes.map((relation) =>
    changeOfRelation({ ...relation, changedBy: changedBy.get(relation.name) }, { owner: relations.owner, newId: relation.id }),
  );
  return { ...others, changes } as Current;
}

function changeOfReleasedLoad(load: ReleasedLoad): LoadChange {
  const { files, rewritten, changes, merged, newId = randomUUID() } = load;
  const loaded = withLoadedFiles(changeOfLoad(load, { ...load, newId }), files);
  const change = rewritten ? withRetypedFiles(loaded, rewritten) : loaded;
  if (merged) return withReplacedFiles(withExpectedRows(change, { base: merged.base, pathsHash: changes?.pathsHash }), merged);
  return changes ? withExpectedRows(change, 'unknown') : change;
}
