/** Resolves everything that a query reads: files, tables, past table versions (`states`), and, recursively, the sources of its views. */

import type { SqlView } from '../../datasets/contract.ts';
import { catalogueIdentifier } from '../core/catalogue-names.ts';
import { isOtsName, type OtsName } from '../core/ots-name.ts';
import { isUnfilled, unfilledReading } from '../core/provisional-columns.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { catalogueName } from '../core/table-name.ts';
import { findOtsTables, type OtsSource, shadowedOtsNotes } from '../ots/find-tables.ts';
import { hasNoVersions } from '../ots/refusals.ts';
import type { SqlUser } from '../session-contract.ts';
import type { StoredFunction } from '../store/function-store.ts';
import { type CatalogueReader, catalogueView } from './catalogue-view.ts';
import { checkFunctionRight, checkMayRead, checkMissingTable, checkTableRight, mayUseTable } from './check-rights.ts';
import { findFiles } from './find-files.ts';
import type { NamedFiles } from './name-tables.ts';
import { evaluateAtClause } from './named-states.ts';
import type { QueryServices } from './open-query.ts';
import type { Source } from './open-source.ts';
import { readStatement, type Statement } from './read-statement.ts';
import { type NameGuard, resolveNames } from './resolve-names.ts';
import { ROW_ID_COLUMNS, TARGET_TABLE } from './target.ts';

export interface FoundSources {
  statement: Statement;
  sources: Source[];
  otsSources: OtsSource[];
  notes: string[];
  /** Views in dependency order, with their table references already rewritten. */
  views: SqlView[];
  /** Current definitions of the tables and views. */
  stored: StoredTable[];
  /** The user-defined functions that the query calls. */
  functions: StoredFunction[];
}

type Services = Pick<QueryServices, 'cluster' | 'database' | 'files' | 'store' | 'ots'>;

/** `target` is the table that an `update` or `delete` changes, which the query reads as TARGET_TABLE. Errors: all of SqlError. */
export async function findSources(
  services: Services,
  user: SqlUser,
  sql: string,
  target?: string,
  changedRows?: TableFile[],
): Promise<FoundSources> {
  const { database, files, store } = services;
  const statement = await readStatement(database.connection, sql, { target });
  const found = await resolveNames(
    { connection: database.connection, catalogue: store, guard: guardOf(services, user) },
    statement,
    target === undefined ? [] : [target],
  );
  const stored = [...found.stored.values()];
  const changed = stored.filter(({ name }) => name === target);
  const read = [...found.names].flatMap((name) => {
    const table = found.stored.get(catalogueName(name));
    return table?.query === null ? [{ ...table, name, ...(isUnfilled(table) && { reading: unfilledReading(table) }) }] : [];
  });
  const notes = await shadowedOtsNotes(services, user, [...found.stored.keys()].filter(isOtsName));
  const sourceOf = async (named: NamedFiles): Promise<Source> => {
    const { visible, note } = await findFiles(files, named);
    if (note) notes.push(note);
    return { ...named, files: visible };
  };
  const sources: Source[][] = await Promise.all([
    Promise.all([...found.files.values()].map(sourceOf)),
    read,
    changed.map((table) => ({
      ...table,
      name: TARGET_TABLE,
      ...(changedRows ? { files: changedRows } : { columns: [...table.columns, ...ROW_ID_COLUMNS] }),
    })),
    Promise.all(
      found.states.map(async (state) => ({
        ...(await store.readAt(state.table, await evaluateAtClause(database.connection, state))),
        name: state.as,
      })),
    ),
  ]);
  const reader: CatalogueReader = { name: user.name, may: (operation, table) => mayUseTable(user, operation, table, services.cluster) };
  const views: SqlView[] = [];
  for (const view of found.catalogueViews) views.push({ name: catalogueIdentifier(view), query: await catalogueView(store, reader, view) });
  for (const [name, query] of found.views) views.push({ name, query });
  const isStored = ({ name }: OtsName): boolean => found.stored.has(name);
  return {
    statement,
    sources: sources.flat(),
    otsSources: await findOtsTables(
      services,
      user,
      found.otsNames.filter((each) => !isStored(each)),
    ),
    notes,
    views,
    stored,
    functions: [...found.functions.values()],
  };
}

/** Checks the user's rights on each thing before it is used. */
const guardOf = ({ cluster, store }: Services, user: SqlUser): NameGuard => ({
  files: (named) => checkMayRead(user, named, cluster),
  table: (name) => checkTableRight(user, 'read', name, cluster),
  missingTable: (name) => checkMissingTable({ cluster, store }, user, name),
  function: (name) => checkFunctionRight(user, 'read', name, cluster),
  async state({ table }) {
    if (isOtsName(table) && (await store.read([table])).length === 0) throw hasNoVersions(table);
    checkTableRight(user, 'read', table, cluster);
  },
});
