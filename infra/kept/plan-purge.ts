/** Decides what a purge removes, and names what it can't reach. */
import { basename } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { type SQL, sql } from 'drizzle-orm';
import type { Database } from '../../services/base/database.ts';
import { type Queryable, rows } from '../../services/base/database.ts';
import { deletedRowsOf } from '../../services/base/deletion-vectors.ts';
import { quantity } from '../../services/base/units.ts';
import { isOssPath } from '../../services/datasets/core/object-path.ts';
import { FAILED_JOBS_DIRECTORY, TRIALS_DIRECTORY } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { isPath } from '../../services/lineage/core/locations.ts';
import { runs } from '../../services/lineage/tables.ts';
import { filesWithHiddenValues } from '../../services/odps/compaction/hidden-values.ts';
import type { PurgePlan, PurgeRequest, PurgeRights } from '../../services/odps/purge-contract.ts';
import { readVersions } from '../../services/odps/store/read-table-at.ts';
import { readDefinition } from '../../services/odps/store/read-tables.ts';
import { textRowsSql } from '../../services/odps/store/text-list.ts';
import { sizeOfFiles } from '../../services/odps/tasks/table-work.ts';
import { entriesOf } from '../../services/pangu/client.ts';
import { type KeptServices, readUndoEntries, type UndoEntry } from './items.ts';
import { keptEntries } from './outputs.ts';
import { downstreamOf, readJobUses } from './purge-scope.ts';

type Services = KeptServices & { db: Database };

const NEVER_REACHED = [
  'backups and the WAL archive, until they expire',
  "the table's sources, exports to other databases and buckets, copies made in SQL or by hand, and the trash",
  "Temporal's histories and the logs of attempts, which may have the text of queries, results, the examples of diffs, printed rows and values in errors",
  "Postgres's own files and WAL, until it reuses their space; they had the examples of failed checks, and the minimum and maximum of columns",
];

export async function planPurge(
  services: Services,
  { table, downstream }: PurgeRequest,
  { mayWrite, mayRun }: PurgeRights,
): Promise<PurgePlan> {
  const { db, pangu } = services;
  const all = downstreamOf(table, await readJobUses(db));
  await assertTable(db, table, all.jobs.length > 0);
  const wanted = downstream ? all : { jobs: all.jobs.filter(({ writes }) => writes.includes(table)), locations: [table] };
  const [jobs, locations] = [wanted.jobs.filter(({ quotaGroup }) => mayRun(quotaGroup)), wanted.locations.filter(mayWrite)];

  const tables: PurgePlan['tables'] = [];
  for (const name of locations.filter((location) => !isPath(location))) {
    const [found, files] = [await readDefinition(db, name), await filesWithHiddenValues(db, pangu, name)];
    const versions = found ? await readVersions(db, found.id) : [];
    const deletedRows = files.reduce((sum, { path }) => sum + deletedRowsOf(path), 0);
    tables.push({
      name,
      ...(!found && { isMissing: true }),
      pastVersions: versions.slice(0, -1).filter(({ isKept }) => isKept).length,
      deletedRows,
      rewrittenBytes: sizeOfFiles(files),
    });
  }
  const plan = { table, tables, paths: locations.filter(isPath), jobs: jobs.map(({ job, quotaGroup }) => ({ job, quotaGroup })) };

  // Failed runs and trials name tables that may not exist.
  const made: string[] = [];
  for (const location of all.locations.filter((each) => each !== table && mayWrite(each)))
    if (isPath(location) || (await readDefinition(db, location))) made.push(location);
  const forbidden = wanted.jobs.length - jobs.length + wanted.locations.length - locations.length;
  const notReached = [
    made.length > 0 &&
      `the current content of ${made.join(', ')}; their jobs must have run again since the rows were deleted, and "feitian lineage ${table}" shows which are stale`,
    all.jobs.length + all.locations.length > wanted.jobs.length + wanted.locations.length &&
      'what is kept of the outputs that were made from the table; add --downstream',
    forbidden > 0 &&
      `${quantity(forbidden, 'job or output', 'jobs or outputs')} that you may not change; ask an administrator to purge too`,
    plan.paths.some(isOssPath) && 'the bytes of replaced objects, until OSS has compacted them, and their versions',
    (await hasUnknownRuns(services)) &&
      'what runs before version 0.4 have kept, unless they have published; that expires 15 days after its last use',
    ...NEVER_REACHED,
  ].filter((line) => line !== false);
  return { ...plan, trials: (await trialsOf(services, plan)).length, undos: (await undoEntriesOf(db, plan)).length, notReached };
}

/** A dropped table can be purged too. */
async function assertTable(db: Queryable, name: string, isUsed: boolean): Promise<void> {
  const found = await readDefinition(db, name);
  if (found?.query) throw ApplicationFailure.nonRetryable(`${name} is a view; purge the tables that it reads`, 'InvalidPurge');
  if (!found && !isUsed && (await rows(db, sql`select from odps.former_names where name = ${name}`)).length === 0)
    throw ApplicationFailure.nonRetryable(`there is no table ${name}; see: feitian sql -e "show tables"`, 'InvalidPurge');
}

async function hasUnknownRuns({ db, pangu }: Services): Promise<boolean> {
  const kept = [
    ...(await keptEntries(pangu)).filter(({ type }) => type === 'directory'),
    // The names with a dot are the claims of retries, which hold no rows.
    ...(await entriesOf(pangu, FAILED_JOBS_DIRECTORY)).filter(({ path }) => !basename(path).includes('.')),
  ];
  const ids = [...new Set(kept.map(({ path }) => basename(path).split('.', 1)[0]!))];
  return (await rows(db, sql`${textRowsSql(ids)} except select run_id from lineage.runs limit 1`)).length > 0;
}

type Scope = Pick<PurgePlan, 'tables' | 'paths' | 'jobs'>;

export const isRunOf = ({ jobs }: Scope): SQL =>
  sql`(job, quota_group) in (select * from jsonb_to_recordset(${JSON.stringify(jobs)}::jsonb) as purged (job text, "quotaGroup" text))`;

/** The ids of their runs. The rows of failed tests are kept like a trial, with the task's name after that id. */
export async function trialsOf({ db, pangu }: Services, scope: Scope): Promise<string[]> {
  const held = (await entriesOf(pangu, TRIALS_DIRECTORY)).map(({ path }) => basename(path));
  const found = await rows<{ id: string }>(
    db,
    sql`select id from (${textRowsSql(held)}) as held (id) where split_part(id, '.', 1) in (select run_id from ${runs} where ${isRunOf(scope)})
      union select run_id from odps.trial_tables where name in (${textRowsSql(scope.tables.map(({ name }) => name))})`,
  );
  return found.map(({ id }) => id);
}

export async function undoEntriesOf(db: Queryable, { tables, paths }: Scope): Promise<UndoEntry[]> {
  const purged = new Set([...tables.map(({ name }) => name), ...paths]);
  return (await readUndoEntries(db)).filter(({ locations }) => locations.some((location) => purged.has(location)));
}
