/** Gives problems their files and lines. */

import { dirname, relative, resolve } from 'node:path';
import { mapQueries } from '../../../services/fuxi/core/document/query-files.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { PlanProblem } from '../../../services/fuxi/repository-contract.ts';
import { readTextInput } from '../../terminal/read-input.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { statFile } from '../fuxi/matching-files.ts';
import { findProject } from '../fuxi/project/find-project.ts';
import { withModelFiles } from '../fuxi/project/model-files.ts';
import { readDocument } from '../shared/read-document.ts';

export interface LocatedProblem extends Omit<PlanProblem, 'queryLine'> {
  /** Relative to the working directory. */
  file?: string;
  line?: number | undefined;
}

/** The `.sql` files of a document, by the paths of their fields. */
export async function queryFilesOf(file: string): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  const { document } = await readDocument(file);
  const { directory } = findProject((document as JsonObject).project, dirname(file), { mayBeImplied: false });
  mapQueries(withModelFiles(document, dirname(file)), (query, at) => {
    if (/\.sql$/i.test(query) && statFile(resolve(directory, query))) files.set(at, resolve(directory, query));
    return query;
  });
  return files;
}

/** @param file that of the problem's document */
export async function locate({ queryLine, ...problem }: PlanProblem, file: string | undefined): Promise<LocatedProblem> {
  if (file === undefined) return problem;
  const { path } = problem;
  if (!path || /\.[cm]?[jt]s$/.test(file)) return { ...problem, file: relative('', file) };
  const queries = await queryFilesOf(file).catch(() => undefined);
  const { line, depth } = await findField(await readTextInput(file), path, queryLine);
  // A model needs no entry in `tasks`.
  const query = queries?.get(depth < 2 ? `${path.split('.', 2).join('.')}.run.sql` : path);
  return { ...problem, file: relative('', query ?? file), line: query ? (queryLine ?? 1) : line };
}

/** Follows a path such as `after.jobs[0]` as far as the document has it. */
async function findField(text: string, path: string, queryLine: number | undefined): Promise<{ line: number; depth: number }> {
  const yaml = await import('yaml');
  const lineCounter = new yaml.LineCounter();
  let [node, offset, depth]: [unknown, number, number] = [yaml.parseDocument(text.replace(/\r\n?/g, '\n'), { lineCounter }).contents, 0, 0];
  for (const name of path.split(/[.[\]]+/).filter(Boolean)) {
    const pair = yaml.isMap(node) ? node.items.find(({ key }) => String(key) === name) : undefined;
    const start = pair?.key ?? (yaml.isSeq(node) ? node.items[Number(name)] : undefined);
    if (!yaml.isNode(start)) break;
    [node, offset, depth] = [pair ? pair.value : start, start.range![0], depth + 1];
  }
  const isBlock = yaml.isScalar(node) && node.type === 'BLOCK_LITERAL';
  return { line: lineCounter.linePos(offset).line + (isBlock ? (queryLine ?? 0) : 0), depth };
}

/** Such as `jobs/sales.yaml:7: error: …`, which editors and CI services link to the line. */
export function describeLocated({ file, line, level, path, message }: Partial<LocatedProblem>): string {
  const parts = [file && (line ? `${file}:${line}` : file), level !== 'unchecked' && level, !file?.endsWith('.sql') && path, message];
  return sanitizeText(parts.filter(Boolean).join(': ').replaceAll('\t', '')).replace(/\n+/g, '\n    ');
}
