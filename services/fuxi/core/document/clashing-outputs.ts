/** Refuses two outputs of a job that would write the same directory, rows of a SQL table, or outside destination. */

import { keepsRows } from '../../../base/output-mode.ts';
import type { ReportProblem } from '../../../base/problems.ts';
import type { TableDestination } from '../../tables-contract.ts';
import { describeExport } from '../kinds/export.ts';
import { publishedSchemaOf } from '../kinds/program-facts.ts';
import { withoutCluster } from '../plan/holds-input.ts';
import type { UsableDocument } from './document-schema.ts';
import { isExport, ownerOf, type Task } from './job.ts';
import { givenOutputsOf } from './output-list.ts';

export function refuseClashingOutputs(document: UsableDocument, tasks: Record<string, Task>, refuse: ReportProblem): void {
  const piped = document.pipes.flatMap((pipe, i) =>
    pipe && 'filePattern' in pipe.destination ? [{ path: pipe.destination.filePattern, at: `pipes[${i}].destination.filePattern` }] : [],
  );
  const short = Object.entries(document.tasks)
    .flatMap(([name, spec]) => givenOutputsOf(spec, `tasks.${name}`))
    .flatMap(({ given, path: at }) => {
      const path = typeof given === 'string' ? given : given.connection ? undefined : (given.path ?? given.files);
      return path === undefined ? [] : [{ path, at }];
    });
  const [fieldAt, fieldBelow] = [new Map<string, string>(), new Map<string, string>()];
  for (const { path, at } of [...piped, ...short]) {
    const directory = `${withoutCluster(path).replace(/\/+$/, '')}/`;
    const prefixes = [...directory.matchAll(/\//g)].map(({ index }) => directory.slice(0, index + 1));
    const other = prefixes.map((prefix) => fieldAt.get(prefix)).find(Boolean) ?? fieldBelow.get(directory);
    if (other) refuse(at, `overlaps with the destination of ${other}`);
    else fieldAt.set(directory, at);
    for (const prefix of prefixes) fieldBelow.set(prefix, at);
  }
  const loadersByTable = new Map<string, Task[]>();
  for (const task of Object.values(tasks).filter(({ load }) => load)) {
    const loaders = loadersByTable.get(task.load!.table) ?? [];
    const other = loaders.find((earlier) => loadsOverlap(earlier.load!, task.load!));
    if (other) refuse(`tasks.${task.name}.output`, `overlaps with the destination of tasks.${other.name}.output`);
    loadersByTable.set(task.load!.table, [...loaders, task]);
  }
  const mirrors = new Map<string, string>();
  for (const { name, program } of Object.values(tasks)) {
    const schema = publishedSchemaOf(program);
    if (schema === undefined) continue;
    const other = mirrors.get(schema);
    if (other)
      refuse(
        `tasks.${name}.output`,
        `is also the schema of ${other}; give each task its own, make them one task, or put them in separate jobs`,
      );
    mirrors.set(schema, name);
  }
  const exporters = new Map<string, string>();
  for (const { name, program } of Object.values(tasks)) {
    if (!isExport(program)) continue;
    const other = exporters.get(describeExport(program));
    if (other) refuse(`tasks.${ownerOf(name)}.output`, `overlaps with the destination of ${other}`);
    exporters.set(describeExport(program), name);
  }
}

export function loadsOverlap(a: TableDestination, b: TableDestination): boolean {
  const differs = Object.entries(a.partition ?? {}).some(([column, value]) => (b.partition?.[column] ?? value) !== value);
  return !differs || keepsRows(a) || keepsRows(b);
}
