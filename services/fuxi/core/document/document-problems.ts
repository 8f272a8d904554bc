/** Helps to report all problems of an invalid job document at once, each with its path in the document. */
import type { z } from 'zod';
import { issueProblems, type Problem } from '../../../base/problems.ts';
import {
  FILES_PATH,
  INPUT_ACCESS_POINT,
  jobSchema,
  type Pipe,
  pipeSchema,
  type TaskSpec,
  taskSchema,
  type UsableDocument,
} from './document-schema.ts';
import { suggestField } from './field-hints.ts';

/** Limits on the problems reported for an invalid job document: users read only the first ones, and a Temporal failure has a maximum size. */
const REPORTED_PROBLEMS_MAX = 50;
const PROBLEM_TEXT_MAX = 300;

export function limitProblems(problems: Problem[]): Problem[] {
  const short = (text: string): string => (text.length > PROBLEM_TEXT_MAX ? `${text.slice(0, PROBLEM_TEXT_MAX)}…` : text);
  const reported = problems.slice(0, REPORTED_PROBLEMS_MAX).map(({ path, message }) => ({ path: short(path), message: short(message) }));
  const more = problems.length - reported.length;
  return more > 0 ? [...reported, { path: '', message: `and ${more} more problems` }] : reported;
}

/** Takes the usable parts of a document that has problems, so that the checks on tasks and pipes can report their problems at the same time. */
export function usableParts(document: unknown): UsableDocument {
  const { tasks, pipes } = (document ?? {}) as { tasks?: unknown; pipes?: unknown };
  const placeholderTask: TaskSpec = taskSchema.parse({ run: { command: ['unreadable'] } });
  const named = typeof tasks === 'object' && tasks !== null && !Array.isArray(tasks) ? Object.entries(tasks) : [['', undefined] as const];
  return {
    name: '',
    user: '',
    quotaGroup: '',
    priority: 0,
    tasks: Object.fromEntries(
      named.map(([name, task]) => [name, taskSchema.safeParse(task).data ?? { ...placeholderTask, ...usableProgram(task) }]),
    ),
    pipes: Array.isArray(pipes) ? pipes.map((pipe) => pipeSchema.safeParse(pipe).data ?? usablePipe(pipe)) : [],
  };
}

/** A program that can be read keeps its input, which it may require. */
function usableProgram(task: unknown): Pick<TaskSpec, 'run' | 'input'> {
  const run = taskSchema.shape.run.safeParse(fieldOf(task, 'run')).data;
  if (run) return { run, input: taskSchema.shape.input.safeParse(fieldOf(task, 'input')).data };
  const operator = fieldOf(fieldOf(task, 'run'), 'operator');
  return { run: typeof operator === 'string' ? { operator } : { command: ['unreadable'] } };
}

/** The source and destination of a pipe, if both can be read. */
function usablePipe(pipe: unknown): Pipe | undefined {
  const end = (side: unknown) => {
    const [filePattern, accessPoint] = [fieldOf(side, 'filePattern'), fieldOf(side, 'accessPoint')];
    if (typeof filePattern === 'string' && FILES_PATH.test(filePattern)) return { filePattern, overwrite: false };
    return typeof accessPoint === 'string' && INPUT_ACCESS_POINT.test(accessPoint) ? { accessPoint } : undefined;
  };
  const [source, destination] = [end(fieldOf(pipe, 'source')), end(fieldOf(pipe, 'destination'))];
  if (!source || !destination) return undefined;
  // The pipe's problems were already reported, so fill in valid values for its other fields.
  const from = 'filePattern' in source ? { ...source, format: 'lines' as const } : source;
  return { source: from, destination, ...('accessPoint' in source && 'accessPoint' in destination ? { shuffle: 'hash' as const } : {}) };
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, name) ? (value as Record<string, unknown>)[name] : undefined;
}

/** Zod skips the key `__proto__` in every record, so check for it here. */
export function protoKeyProblems(document: unknown): Problem[] {
  const tasks = fieldOf(document, 'tasks');
  const hidden = typeof tasks === 'object' && tasks !== null && Object.hasOwn(tasks, '__proto__');
  return hidden ? [{ path: 'tasks.__proto__', message: 'is not a valid task name' }] : [];
}

/** Turns a Zod issue into problems with paths. For a union, it reports the problems of the alternative that fits the document best. */
export function problemsOf(issue: z.core.$ZodIssue, document: unknown): Problem[] {
  if (issue.code === 'invalid_union') {
    const closest = [...issue.errors]
      .filter((errors) => errors.some((error) => error.path.length > 0))
      .sort((a, b) => mismatchScore(a) - mismatchScore(b))[0];
    const value = valueAt(document, issue.path);
    if (closest && typeof value === 'object' && value !== null)
      return closest.flatMap((error) => problemsOf({ ...error, path: [...issue.path, ...error.path] } as z.core.$ZodIssue, document));
  }
  if (issue.code !== 'unrecognized_keys') return issueProblems(issue);
  return issueProblems(issue).map((problem, i) => {
    const field = suggestField(issue.keys[i]!, issue.path, knownFieldsAt(jobSchema, issue.path));
    return field === undefined ? problem : { ...problem, message: `${problem.message}; did you mean "${field}"?` };
  });
}

/** The fields that the object at `path` may have. */
function knownFieldsAt(schema: z.core.$ZodType | undefined, path: readonly PropertyKey[]): string[] {
  const def = (schema as z.core.$ZodTypes | undefined)?._zod.def;
  const [key, ...rest] = path;
  if (!def) return [];
  if ('innerType' in def) return knownFieldsAt(def.innerType, path);
  if (def.type === 'union') return def.options.flatMap((option) => knownFieldsAt(option, path));
  if (def.type === 'object') return key === undefined ? Object.keys(def.shape) : knownFieldsAt(def.shape[key as string], rest);
  if (key === undefined) return [];
  return knownFieldsAt(def.type === 'record' ? def.valueType : def.type === 'array' ? def.element : undefined, rest);
}

/** How badly an alternative fits. Missing and unknown fields count more than a bad value in a known field. */
function mismatchScore(errors: z.core.$ZodIssue[]): number {
  return errors.reduce((sum, error) => {
    if (error.code === 'unrecognized_keys') return sum + 10 * error.keys.length;
    return sum + (error.code === 'invalid_type' && error.input === undefined ? 10 : 1);
  }, 0);
}

function valueAt(value: unknown, path: PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (inner, key) => (typeof inner === 'object' && inner !== null ? (inner as Record<PropertyKey, unknown>)[key] : undefined),
    value,
  );
}
