/** Reads the SQL tables that the viewer may read, with what SQL and lineage know of each. */
import { lineageClient } from '../../../services/lineage/client.ts';
import type { Viewer } from '../contract.ts';
import { ask } from './sql.ts';

export interface CatalogueTable {
  name: string;
  isView: boolean;
  rows: number;
  bytes: number;
  owner: string;
  changedAtMs: number | undefined;
  /** Its comment, or else the description of the task that has last published it. */
  description: string;
  columns: { name: string; type: string; description: string }[];
  publisher: { job: string; quotaGroup: string } | undefined;
}

/** @param only the one table that is wanted */
export async function readCatalogue(viewer: Viewer, only?: string): Promise<CatalogueTable[]> {
  const [{ columns, rows }, { publishers }] = await Promise.all([
    ask(viewer, 'show all tables'),
    lineageClient(viewer.kuafu, viewer.cluster.name).tablePublishers({ table: only }, { signal: viewer.signal }),
  ]);
  const byTable = new Map(publishers.map((each) => [each.table, each]));
  const indexes = new Map(columns.map(({ name }, i) => [name, i]));
  return rows.flatMap((row): CatalogueTable | [] => {
    const get = (column: string): unknown => row[indexes.get(column)!] ?? undefined;
    const [name, types, comments] = [String(get('name')), get('column_types') as string[], get('column_comments') as (string | null)[]];
    if (only !== undefined && name !== only) return [];
    const publisher = byTable.get(name);
    return {
      name,
      isView: get('is_view') === true,
      rows: Number(get('rows')),
      bytes: Number(get('bytes')),
      owner: String(get('owner')),
      changedAtMs: get('changed_at') === undefined ? undefined : Date.parse(String(get('changed_at'))),
      description: String(get('comment') ?? publisher?.description ?? ''),
      columns: (get('column_names') as string[]).map((name, i) => ({ name, type: types[i]!, description: comments[i] ?? '' })),
      publisher,
    };
  });
}
