/**
 * Keeps the numbers of `parameters` and `forEach` as they were written. Whatever reads a job document from a file or a payload turns them into text:
 * a parameter into its digits, and a `forEach` with such a number into JSON text, as in '{"share":[0.5,1.0]}'. So no client, schedule or retry can
 * round them.
 */
import { hasLiteral, isLiteral, parseWithLiterals, printsDifferently, stringifyWithLiterals } from '../../../base/number-literals.ts';
import type { Problem } from '../../../base/problems.ts';
import { isJson } from './for-each.ts';
import { isObject } from './query-files.ts';

type JsonObject = Record<string, unknown>;

const mapFields = (object: JsonObject, map: (value: unknown, name: string) => unknown): JsonObject =>
  Object.fromEntries(Object.entries(object).map(([name, value]) => [name, map(value, name)]));

const hasForEach = (task: unknown): task is JsonObject => isObject(task) && task.forEach !== undefined;

/** The document is not validated yet. */
function mapForEach(document: unknown, map: (forEach: unknown, task: string) => unknown): unknown {
  if (!isObject(document) || !isObject(document.tasks)) return document;
  const tasks = mapFields(document.tasks, (task, name) => (hasForEach(task) ? { ...task, forEach: map(task.forEach, name) } : task));
  return { ...document, tasks };
}

/** Whether this is a job document with `parameters` or `forEach`. */
export const hasValues = (value: unknown): value is JsonObject =>
  isObject(value) &&
  isObject(value.tasks ?? value.pipeline) &&
  (isObject(value.parameters) || Object.values(value.tasks ?? {}).some(hasForEach));

/** @param exact the same document, parsed with literals */
export function withWrittenValues(document: JsonObject, exact: unknown): unknown {
  const { parameters, tasks } = exact as { parameters: JsonObject; tasks: Record<string, JsonObject | undefined> };
  const asText = (value: unknown): unknown => (isLiteral(value) || Number.isFinite(value) ? stringifyWithLiterals(value) : value);
  const withParameters = isObject(document.parameters) ? { ...document, parameters: mapFields(parameters, asText) } : document;
  return mapForEach(withParameters, (forEach, task) => {
    const written = tasks[task]?.forEach;
    // The literals of a parsed job stay as they are, and so does what validation will refuse.
    const isConverted = typeof forEach === 'object' && hasLiteral(written) && !hasLiteral(forEach) && isJson(forEach);
    return isConverted ? stringifyWithLiterals(written) : forEach;
  });
}

/**
 * The same for a payload, if it is a job document or the input of a backfill, a repair or an apply. A number that JavaScript may have sent stays a number.
 * @param readJson gives the text from which `input` was parsed
 */
export function inputWithWrittenValues(input: unknown, readJson: () => string): unknown {
  const exact = (): JsonObject => parseWithLiterals(readJson(), printsDifferently) as JsonObject;
  if (hasValues(input)) return withWrittenValues(input, exact());
  if (!isObject(input)) return input;
  const convert = (holder: JsonObject, field: string, exactHolder: JsonObject): JsonObject =>
    hasValues(holder?.[field]) ? { ...holder, [field]: withWrittenValues(holder[field], exactHolder[field]) } : holder;
  if (hasValues(input.job)) return convert(input, 'job', exact());
  if (!Array.isArray(input.jobs) || !input.jobs.some((job) => hasValues(job) || hasValues(job?.document))) return input;
  const exactJobs = exact().jobs as JsonObject[];
  const jobs = input.jobs.map((job, i) =>
    hasValues(job) ? withWrittenValues(job, exactJobs[i]) : convert(job, 'document', exactJobs[i]!),
  );
  return { ...input, jobs };
}

/** No name of a task begins with a bracket. */
const isJsonText = (forEach: unknown): forEach is string => typeof forEach === 'string' && /^\s*[[{]/.test(forEach);

/** Replaces each `forEach` that is JSON text by its values. */
export function withParsedValues(
  given: unknown,
  parse: (json: string) => unknown = parseWithLiterals,
): { document: unknown; problems: Problem[] } {
  const problems: Problem[] = [];
  const document = mapForEach(given, (forEach, task) => {
    try {
      return isJsonText(forEach) ? parse(forEach) : forEach;
    } catch {
      problems.push({ path: `tasks.${task}.forEach`, message: 'is neither the name of a task nor JSON, such as {"rate": [0.5, 1.0]}' });
      return forEach;
    }
  });
  return { document, problems };
}
