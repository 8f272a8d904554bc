/** Finds out what the names in a job's queries mean: an input of a pipe, an earlier task, files, or a SQL table, in this order. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { DuckDBConnection } from '@duckdb/node-api';
import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { Problem } from '../../base/problems.ts';
import { quotedName } from '../../base/sql-quote.ts';
import { queryProblem } from '../../datasets/duckdb/check-query.ts';
import { openDatabase } from '../../datasets/duckdb/database.ts';
import { FuxiError } from '../contract.ts';
import { filesSourceOf } from '../core/document/files-source.ts';
import { sqlSource, tablesOf } from '../core/document/inputs.ts';
import type { Job, TableSource, Task } from '../core/document/job.ts';
import { mayReject, rejectedNameOf } from '../core/document/job.ts';
import { type JobLinks, linkTables, type QueryLinks, queryPathOf, tasksNamed } from '../core/document/link-tables.ts';
import { shadowedFileWarnings } from '../core/document/shadowed-files.ts';
import { encodeSource } from '../core/document/source-encoding.ts';
import type { LinkedJob, NamedTable, NameTables } from '../sql-contract.ts';

/** On a host without DuckDB it finds no links, and the first attempt of a query reports a missing table. */
export async function linkQueries(job: Job, nameTables: NameTables, connect = connectAlone): Promise<LinkedJob> {
  const queries = Object.values(job.tasks).filter(({ program }) => program.kind === 'sql');
  const database = queries.length > 0 ? await connect().catch(ignoreCodes('ProgramNotFound')) : undefined;
  const links: JobLinks = {};
  const problems: Problem[] = [];
  const warnings: string[] = [];
  for (const task of database ? queries : []) {
    // With cached syntax trees, this loop would not yield.
    await nextTurn();
    try {
      const {
        tables: named,
        sql,
        mayOpenFiles,
        sentPaths = [],
      } = await nameTables(database!.connection, (task.program as { sql: string }).sql);
      warnings.push(...shadowedFileWarnings(job, task, sentPaths));
      const tables: QueryLinks['tables'] = {};
      for (const [name, table] of Object.entries(named)) {
        const source = await sourceOf(job, task, table, database!.connection);
        if (source) tables[name] = encodeSource(source);
      }
      if (Object.keys(tables).length > 0) links[task.name] = { tables, ...(sql === undefined ? {} : { sql }) };
      if ((task.programs ?? job.files) && !mayOpenFiles) links[task.name] = { tables, ...links[task.name], isSelfContained: true };
    } catch (error) {
      if (!hasCode(error, 'InvalidSql', 'InvalidJob')) throw error;
      problems.push({ path: queryPathOf(task), message: error.reason });
    }
  }
  database?.close();
  const linked = problems.length > 0 ? ({ ok: false, problems } as const) : linkTables(job, links);
  return linked.ok ? { ...linked, links, ...(warnings.length > 0 && { warnings }) } : linked;
}

const connectAlone = (): Promise<{ connection: DuckDBConnection; close(): void }> =>
  openDatabase({ threads: 1, memoryMiB: 64, directories: [], spillDirectory: '' });

/** Undefined if the query needs no link for this table. */
async function sourceOf(job: Job, task: Task, named: NamedTable, connection: DuckDBConnection): Promise<TableSource | undefined> {
  if ('path' in named) return filesSourceOf(named);
  if (named.at) return sqlSource({ sqlTable: named.table, at: named.at });
  const filters = named.filters ? { filters: named.filters } : {};
  const input = named.name === 'input' && !task.checksOf ? tablesOf(task).input : undefined;
  // Fewer files would change which rows each of several instances gets.
  if (input?.kind === 'sql' && named.filters && task.instances === 'auto' && !task.isBatched)
    return sqlSource({ ...input.table, ...filters });
  const piped = ['input', ...Object.keys(task.inputs)];
  if (piped.some((name) => name.toLowerCase() === named.name) && !(named.name === 'input' && task.checksOf)) return undefined;
  const [source, other] = tasksNamed(job, task, named.name);
  if (other !== undefined) throw new FuxiError('InvalidJob', `${named.name} could be the task ${source} or ${other}; rename one of them`);
  if (source !== undefined) return { kind: 'task', task: source };
  const rejecter = Object.values(job.tasks).find((each) => mayReject(each) && rejectedNameOf(each.name.toLowerCase()) === named.name);
  if (rejecter) return { kind: 'task', task: rejecter.name, isRejected: true };
  // DuckDB's own `pg_tables` and the like would show none of the cluster's tables.
  const isBuiltIn =
    /^(duckdb|pg(?!_(attribute|class|description|namespace|tables|views)$)|sqlite|pragma)_/.test(named.name) &&
    !(await queryProblem(connection, `from ${quotedName(named.name)}`, false));
  return isBuiltIn ? undefined : sqlSource({ sqlTable: named.table, ...filters });
}
