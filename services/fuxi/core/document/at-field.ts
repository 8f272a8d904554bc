/** Parses `at`, the paths in the working directory at which a program expects an input or leaves its output. */

import { isWithin } from '../../../base/is-within.ts';
import type { ReportProblem } from '../../../base/problems.ts';
import { type At, pathsOf } from '../../files-contract.ts';
import { mentionsDate, NO_DATE } from '../schedule/job-dates.ts';
import type { TaskSpec } from './document-schema.ts';
import { sideInputsOf } from './inputs.ts';
import type { Task } from './job.ts';

/** Call when the task has its inputs. */
export function setFixedPaths(task: Task, { inputs = {}, output }: TaskSpec, field: string, refuse: ReportProblem): void {
  const taken = sideInputsOf(task).map(([port]) => port);
  for (const [port, given] of Object.entries(inputs)) {
    if (typeof given === 'string' || !given.at) continue;
    const at = parseAt(given.at, taken, (message) => refuse(`${field}.inputs.${port}.at`, message));
    const sourceName = /\/([^/]+)$/.exec(given.files ?? '')?.[1];
    task.fixedPaths = { inputs: { ...task.fixedPaths?.inputs, [port]: { at, ...(sourceName && { sourceName }) } } };
  }
  if (typeof output !== 'object' || Array.isArray(output) || !output.at) return;
  const refuseOutput = (message: string): void => refuse(`${field}.output.at`, message);
  task.fixedPaths = { ...task.fixedPaths, output: parseAt(output.at, [], refuseOutput) };
}

/** @param taken the paths that it must not overlap, to which its own are added */
function parseAt(given: At, taken: string[], refuse: (message: string) => void): At {
  const at = typeof given === 'string' ? withoutDot(given) : given.map(withoutDot);
  for (const path of pathsOf(at)) {
    const other = taken.find((each) => isWithin(path, each) || isWithin(each, path));
    if (mentionsDate(path)) refuse(NO_DATE);
    else if (/(^|\/)\.{0,2}(\/|$)|^~|[\\\0]/.test(path))
      refuse('must be a path inside the project, without "." and "..", such as data/features');
    else if (/[*?{]/.test(path)) refuse('must name files or directories, without wildcards or values of "forEach"');
    else if (other) refuse(`has ${path}, which overlaps with ${other}`);
    taken.push(path);
  }
  return at;
}

const withoutDot = (path: string): string => path.replace(/^\.\//, '');
