/** Describes the programs and pipes of a job in words, for the query `plan`, the Web UI and `feitian job plan`. */

import { outputsOf } from '../../contract.ts';
import type { TableDestination } from '../../tables-contract.ts';
import { describeExport } from '../document/connection-fields.ts';
import type { FileSource, Job, OneDestination, TableSource, Task } from '../document/job.ts';
import { isExport, isExtract } from '../document/job.ts';
import { describeSqlTable } from '../plan/table-partitions.ts';

const SQL_SHOWN_MAX = 100;

export function describeProgram({ program, checksOf }: Task): string {
  if (checksOf !== undefined) return `the checks of ${checksOf}`;
  if ('operator' in program) {
    if (isExport(program)) {
      const destinations = (program.targets?.length ? program.targets : [program.to]).map((to) => describeExport({ ...program, to }));
      return `${program.isDryRun ? 'check' : 'export to'} ${destinations.join(', ')}`;
    }
    if (isExtract(program))
      return `read ${program.source.table ?? 'a query'} of ${program.connection}${program.source.since ? `, by ${program.source.since}` : ''}`;
    if (program.operator === 'probe') return `connect to ${program.connection}`;
    if (program.operator === 'copy') return `copy to ${program.to}`;
    return program.operator === 'query' ? `stage ${program.stage} of a query` : program.operator;
  }
  if ('module' in program) return program.module;
  if ('function' in program) return program.function;
  if ('command' in program) return program.command.join(' ');
  const sql = program.sql.trim().replace(/\s+/g, ' ');
  return sql.length > SQL_SHOWN_MAX ? `${sql.slice(0, SQL_SHOWN_MAX)}…` : sql;
}

export function describeDestination({ table, partition }: TableDestination): string {
  const values = Object.entries(partition ?? {}).map(([column, value]) => `${column}=${value}`);
  return values.length > 0 ? `${table} (${values.join(', ')})` : table;
}

export interface PipeDescription {
  from: string;
  to: string;
  /** Such as `table`, `csv` or `hash shuffle`. */
  carries: string;
}

/** All pipes of a linked job: those of its document, and those that its short forms and queries imply. */
export function describePipes({ tasks, order }: Job): PipeDescription[] {
  return order.flatMap((name) => [...pipesInto(tasks[name]!), ...pipesOutOf(tasks[name]!)]);
}

function pipesInto({ name, input, sideInputs, tables = {}, fileInputs = {}, forEach }: Task): PipeDescription[] {
  const fromFiles = (port: string, sources: FileSource[], carries: string): PipeDescription[] =>
    sources.map(({ filePattern }) => ({ from: filePattern, to: `${name}:${port}`, carries }));
  const fromTable = ([port, source]: [string, TableSource]): PipeDescription[] =>
    'files' in source
      ? fromFiles(port, source.files, source.format ?? 'table')
      : [
          {
            from:
              'task' in source ? `${source.task}:${source.isRejected ? 'rejected' : 'output'}` : `SQL table ${describeSqlTable(source)}`,
            to: `${name}:${port}`,
            carries: 'table',
          },
        ];
  return [
    ...Object.entries({ input, ...sideInputs }).flatMap(([port, each]) =>
      each.kind === 'files' ? fromFiles(port, each.sources, each.format.kind) : [],
    ),
    ...Object.entries(tables).flatMap(fromTable),
    ...Object.entries(fileInputs).map(([port, source]) => ({
      from: 'task' in source ? `${source.task}:output` : source.filePattern,
      to: `${name}:${port}`,
      carries: 'files',
    })),
    ...(forEach && 'task' in forEach ? [{ from: `${forEach.task}:output`, to: name, carries: 'values of forEach' }] : []),
  ];
}

function pipesOutOf({ name, output, load, isResult }: Task): PipeDescription[] {
  const from = `${name}:output`;
  const piped = outputsOf<OneDestination>(output).flatMap((one): PipeDescription[] => {
    if (one.kind === 'shuffle') return [{ from, to: `${one.to}:input`, carries: `${one.by ?? 'hash'} shuffle` }];
    return one.kind === 'files' ? [{ from, to: one.directory, carries: one.isTree ? 'files' : (one.format ?? 'lines') }] : [];
  });
  return [
    ...piped,
    ...(load
      ? [
          {
            from,
            to: `SQL table ${describeDestination(load)}`,
            carries: load.key ? `rows to merge by ${load.key.join(', ')}` : load.append ? 'rows to append' : 'table',
          },
        ]
      : []),
    ...(isResult ? [{ from, to: "the job's result", carries: 'values' }] : []),
  ];
}
