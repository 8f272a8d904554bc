/** Gives the changed relations of a task their next versions, in the transaction of its job's publication. */
import { sql } from 'drizzle-orm';
import { mapTogether } from '../../base/combined.ts';
import { type Queryable, TransactionConflict } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { LineageError } from '../../lineage/contract.ts';
import type { PublishTransaction } from '../../pangu/participant-contract.ts';
import { splitTableName } from '../core/table-name.ts';
import type { RelationChange, StagedRelations } from '../relations-contract.ts';
import { setNextLayout } from '../store/alter-table.ts';
import { createTable } from '../store/create-table.ts';
import { areFilesCurrent, publish } from '../store/publish.ts';
import { readTables } from '../store/read-tables.ts';
import { readRelations, type StampedRow, setQuery } from '../store/relation-rows.ts';
import { createSchema } from '../store/schema-store.ts';
import { withTablePaths } from '../store/store-files.ts';
import type { TableFile } from '../store/stored-table.ts';
import { setPrograms } from '../store/table-programs.ts';
import { textRowsSql } from '../store/text-list.ts';

type StagedChange = StagedRelations['changes'][number];

export const newFilesOf = ({ content }: RelationChange): TableFile[] => (content.kind === 'table' ? content.files : []);

/** Undefined if all files go. */
export const removedPathsOf = ({ content }: RelationChange): string[] | undefined =>
  content.kind === 'table' ? content.remove : undefined;

/** Errors: ReadChanged if a relation is not the one that the run began with. */
export async function commitRelations({ tx, moveFiles }: PublishTransaction, { owner, changes }: StagedRelations): Promise<void> {
  const names = changes.map(({ name }) => name);
  await tx.execute(sql`select from odps.tables where name in (${textRowsSql(names)}) order by name for no key update`);
  const present = await readRelations(tx, names);
  const outdated = changes.find(({ name, base }) => base !== present.get(name)?.stamp);
  if (outdated) throw new LineageError('ReadChanged', `${outdated.name} changed after the job read it`);

  const schemas = new Map(changes.map(({ name, schemaSpelling }) => [splitTableName(name).schema, schemaSpelling]));
  for (const [schema, spelling] of schemas) await createSchema(tx, schema, owner, spelling);
  const changed = changes
    .filter(({ content }) => content.kind !== 'unchanged')
    .map((change) => ({ change, add: withTablePaths(change.id, newFilesOf(change)) }));
  await moveFiles(changed.flatMap(({ change, add }) => newFilesOf(change).map(({ path }, i) => ({ from: path, to: add[i]!.path }))));
  await mapTogether(changed, ({ change, add }) => {
    const row = present.get(change.name);
    return row ? replaceFiles(tx, row, change, add) : createRelation(tx, owner, change, add);
  });
  // A view may read any of the new relations.
  await mapTogether(changed, ({ change }) => setContentKind(tx, present.get(change.name), change));
  await writeDescriptions(tx, changes);
}

async function createRelation(tx: Queryable, owner: string, change: StagedChange, files: TableFile[]): Promise<void> {
  const { id, name, columns, spelling } = change;
  await createTable(tx, { id, name, owner, columns, partitionedBy: [], files, spelling }).catch((error) => {
    throw hasCode(error, 'TableExists') ? new TransactionConflict(`${name} was created meanwhile`) : error;
  });
  await setPrograms(tx, { name, programs: [] });
}

async function replaceFiles(tx: Queryable, row: StampedRow, change: StagedChange, add: TableFile[]): Promise<void> {
  const { name, columns } = change;
  await setNextLayout(tx, row, { columns, partitionedBy: [] }, []);
  const [table] = await readTables(tx, [name]);
  const remove = removedPathsOf(change) ?? table!.files.map(({ path }) => path);
  if (!(await areFilesCurrent(tx, remove))) throw new LineageError('ReadChanged', `${name} was compacted after the job read it`);
  await publish(tx, row.id, { change: 'overwrite', add, remove });
}

async function setContentKind(tx: Queryable, before: StampedRow | undefined, { id, content }: StagedChange): Promise<void> {
  if (content.kind === 'view') {
    const read = await readTables(tx, content.reads, { withoutFiles: true });
    await setQuery(tx, id, { query: content.query, dependsOn: read.map((each) => each.id) });
  } else if (before?.query) await setQuery(tx, id, { query: null, dependsOn: [] });
}

/** Comments need no version of their own. */
async function writeDescriptions(tx: Queryable, changes: readonly StagedChange[]): Promise<void> {
  const given = changes.map(({ name, columns, comment }) => ({ name, columns, comment }));
  await tx.execute(
    sql`update odps.tables t set columns = given.columns, comment = given.comment
      from jsonb_to_recordset(${JSON.stringify(given)}::jsonb) as given (name text, columns jsonb, comment text) where t.name = given.name`,
  );
}
