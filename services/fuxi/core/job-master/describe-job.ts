/** Describes the programs and pipes of a job in words, for the query `plan`, the Web UI and `feitian job plan`. */

import { modeOf } from '../../../base/output-mode.ts';
import { outputsOf } from '../../contract.ts';
import type { TableDestination } from '../../tables-contract.ts';
import { isFromTask } from '../document/for-each.ts';
import type { Input, Job, OneDestination, Task } from '../document/job.ts';
import { kindOf } from '../kinds/index.ts';
import { publishedSchemaOf } from '../kinds/program-facts.ts';
import { describeSqlTable } from '../plan/table-partitions.ts';

export function describeProgram({ program, checksOf }: Task): string {
  if (checksOf !== undefined) return `the checks of ${checksOf}`;
  return kindOf(program).describe(program);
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

function pipesInto({ name, inputs, forEach }: Task): PipeDescription[] {
  return [
    ...Object.entries(inputs).flatMap(([port, input]) => {
      const [sources, carries] = describeInput(input);
      return sources.map((from) => ({ from, to: `${name}:${port}`, carries }));
    }),
    ...(isFromTask(forEach) ? [{ from: `${forEach.task}:output`, to: name, carries: 'values of forEach' }] : []),
  ];
}

function describeInput(input: Input): [sources: string[], carries: string] {
  // A shuffle is listed with the task that writes it.
  if (input.kind === 'shuffle') return [[], ''];
  if (input.kind === 'files') return [input.sources.map(({ filePattern }) => filePattern), input.format.kind];
  const { source } = input;
  switch (source.kind) {
    case 'tree':
      return [[`${source.task}:output`], 'files'];
    case 'tree-table':
      return [[`${source.writer}:output`], source.format ?? 'table'];
    case 'pattern':
      return [[source.file.filePattern], 'files'];
    case 'files':
      return [source.files.map(({ filePattern }) => filePattern), source.format ?? 'table'];
    case 'task':
      return [[`${source.task}:${source.isRejected ? 'rejected' : 'output'}`], 'table'];
    case 'sql':
      return [[`SQL table ${describeSqlTable(source.table)}`], 'table'];
  }
}

function describeRows(load: TableDestination): string {
  switch (modeOf(load)) {
    case 'replace':
      return 'table';
    case 'merge':
      return `rows to merge by ${load.key!.join(', ')}`;
    case 'append':
      return 'rows to append';
  }
}

function pipesOutOf({ name, program, output, load, isResult }: Task): PipeDescription[] {
  const from = `${name}:output`;
  const schema = publishedSchemaOf(program);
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
            carries: describeRows(load),
          },
        ]
      : []),
    ...(schema !== undefined ? [{ from, to: `SQL schema ${schema}`, carries: 'tables' }] : []),
    ...(isResult ? [{ from, to: "the job's result", carries: 'values' }] : []),
  ];
}
