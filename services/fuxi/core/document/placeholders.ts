/**
 * Substitutes a job's date and parameters into its paths, commands and queries: `{date}`, `{date-1d:yyyy/MM/dd}`, `{hour}` and `{region}`. Other text
 * in braces is kept, such as `{a,b}` in a glob and `${HOME}` in a shell. `{{name}}` gives `{name}`.
 */
import type { Problem } from '../../../base/problems.ts';
import { dateOf, localMsOf, type Timetable } from '../../../base/timetable.ts';
import { FuxiError, type InstanceValues } from '../../contract.ts';
import type { JsonObject } from '../schedule/job-dates.ts';
import { valueText } from './for-each.ts';

const PLACEHOLDER = /\{(\{[A-Za-z_][^{}\s]*\})\}|(?<!\$)\{([A-Za-z_]\w*)([+-]\d+[A-Za-z]*)?(?::([^{}\s][^{}]*))?\}/g;
const FORMATS: Readonly<Record<string, string>> = { date: 'yyyy-MM-dd', hour: 'HH' };
/** Position of each format token in a date such as `2026-01-31T02:15`. */
const TOKEN_POSITIONS: Readonly<Record<string, [from: number, to: number]>> = {
  yyyy: [0, 4],
  yy: [2, 4],
  MM: [5, 7],
  dd: [8, 10],
  HH: [11, 13],
  mm: [14, 16],
};
const FORMAT_TOKEN = /yyyy|yy|MM|dd|HH|mm/g;
const UNIT_MS: Readonly<Record<string, number>> = { d: 86_400_000, w: 604_800_000 };
/** Values that are safe in a shell, in an SQL string and in a glob. `..` could escape a directory, and `--` starts an SQL comment. */
const SAFE_VALUE = /^(?!.*(\.\.|--))[\p{L}\p{N}_.,:/=@+-]+$/u;

export interface PlaceholderValues {
  date: string;
  timetable: Timetable;
  parameters: Readonly<Record<string, string | null>>;
}

class PlaceholderError extends Error {}

/** Returns a copy of the document with its placeholders filled in. The document need not be otherwise valid. */
export function fillDocument(document: object, values: PlaceholderValues): { filled: object; problems: Problem[] } {
  const problems: Problem[] = Object.entries(values.parameters).flatMap(([name, value]) =>
    value === null ? [{ path: `parameters.${name}`, message: `has no value; give it one, such as with --set ${name}=…` }] : [],
  );
  const fill = (value: unknown, path: string): unknown => {
    if (Array.isArray(value)) return value.map((item, i) => fill(item, `${path}[${i}]`));
    if (typeof value === 'object' && value !== null)
      return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, fill(field, path === '' ? key : `${path}.${key}`)]));
    if (typeof value !== 'string' || !(FIELDS_WITH_PLACEHOLDERS.test(path) || DATA_FIELDS.test(path))) return value;
    try {
      if (/\.((run|checks|checks\.warn)\.sql(\[\d+\])?|(input|inputs\.\w+)\.query)$/.test(path)) assertQuoted(value);
      const isArgument = /\.command\[\d+\]$/.test(path);
      const task = isArgument ? (document as { tasks: Record<string, object> }).tasks[path.split('.')[1]!] : undefined;
      return fillText(value, values, { isArgument, isData: DATA_FIELDS.test(path), hasForEach: task !== undefined && 'forEach' in task });
    } catch (error) {
      if (!(error instanceof PlaceholderError)) throw error;
      problems.push({ path, message: error.message });
      return value;
    }
  };
  return { filled: fill(document, '') as object, problems };
}

const FIELDS_WITH_PLACEHOLDERS =
  /^(tasks\.[^.]+\.(run\.(command\[\d+\]|sql|options\.to)|(input|inputs\.\w+|output(\[\d+\])?)(\.path|\.table|\.files|\.query|\.at(\[\d+\])?)?|checks(\.warn)?\.(sql(\[\d+\])?|references\..+))|pipes\[\d+\]\.\w+\.filePattern|(after\.(jobs|files)|schedule\.onChange)\[\d+\])$/;

/** Fields that nothing interprets, so they can take any value. */
const DATA_FIELDS =
  /^tasks\.[^.]+\.(env\.|run\.dbt\.(select|exclude|vars\.)|(input|inputs\.\w+|output(\[\d+\])?)\.partition\.|forEach[.[])/;

/** Rejects an unquoted date placeholder, because SQL evaluates 2026-03-01 as a subtraction. */
function assertQuoted(sql: string): void {
  const bare = sql.replace(/'[^']*'|"[^"]*"|--.*|\/\*.*?\*\/|\$\$.*?\$\$/g, ' ');
  const [found] = /(?<![${])\{date(?:[+-]\d+\w)?(?::\w+[-/.][^{}]*)?\}/.exec(bare) ?? [];
  if (found) throw new PlaceholderError(`has ${found} without quotes, which SQL takes for a calculation; write '${found}'`);
}

interface TextUse {
  /** An argument of a command can take any value if it consists only of the placeholder. */
  isArgument?: boolean;
  isData?: boolean;
  /** Unknown names and escapes are left for `fillCommand`. */
  hasForEach?: boolean;
}

function fillText(text: string, values: PlaceholderValues, { isArgument, isData, hasForEach }: TextUse = {}): string {
  const { parameters } = values;
  const [spaced] = /(?<![${])\{(?:date|hour)(?: +[-+:]|[-+] )[^{}]*\}/.exec(text) ?? [];
  if (spaced) throw new PlaceholderError(`has ${spaced}; write it without spaces, as in {date-1d}`);
  return text.replace(PLACEHOLDER, (found, escaped?: string, name = '', shift?: string, format?: string) => {
    if (escaped !== undefined) return hasForEach ? found : escaped;
    if (Object.hasOwn(FORMATS, name)) return formatDate(shiftDate(values, shift), format ?? FORMATS[name]!);
    const isKnown = Object.hasOwn(parameters, name);
    // Not a placeholder, but for example the SQL struct {a:1}.
    if (!isKnown && (hasForEach || format?.search(FORMAT_TOKEN) === -1)) return found;
    if (!isKnown) {
      const known = [...Object.keys(FORMATS), ...Object.keys(parameters)].join(', ');
      throw new PlaceholderError(`has ${found}, but there is no parameter ${name}, only ${known}; for the text itself, write {${found}}`);
    }
    if (shift !== undefined || format !== undefined)
      throw new PlaceholderError(`has ${found}, but only date and hour can be moved or formatted`);
    const value = parameters[name] ?? name;
    if (isData || SAFE_VALUE.test(value) || (isArgument && found === text)) return value;
    const variable = variableOf(name);
    throw new PlaceholderError(
      `has ${found}, whose value ${JSON.stringify(value)} could change its meaning; pass it as an argument of its own, or read ${variable}`,
    );
  });
}

/** Substitutes the values of `forEach` into the arguments of a command, by the same rules. Errors: InvalidJob. */
export function fillCommand(command: readonly string[], values: InstanceValues): string[] {
  return command.map((argument) =>
    argument.replace(PLACEHOLDER, (found, escaped?: string, name = '', shift?: string, format?: string) => {
      if (escaped !== undefined) return escaped;
      if (shift !== undefined || format !== undefined) return found;
      const refuse = (why: string): never => {
        throw new FuxiError('InvalidJob', `its command has ${found}, ${why}`);
      };
      if (!Object.hasOwn(values, name))
        refuse(`but "forEach" gives only ${Object.keys(values).join(', ')}; for the text itself, write {${found}}`);
      const value = valueText(values[name]!);
      if (found === argument || SAFE_VALUE.test(value)) return value;
      return refuse(
        `whose value ${JSON.stringify(value)} could change its meaning; pass it as an argument of its own, or read ${eachVariableOf(name)}`,
      );
    }),
  );
}

export const eachVariableOf = (name: string): string => `FEITIAN_EACH_${name.toUpperCase()}`;

/** Shifts the date. Days are calendar days, even across clock changes. One month before 31 March is the last day of February. */
function shiftDate({ date, timetable }: PlaceholderValues, shift = '+0d'): string {
  const [, count, unit = ''] = /^([+-]\d{1,4})([hdwM])$/.exec(shift) ?? [];
  if (count === undefined)
    throw new PlaceholderError(`moves a date by ${shift}; write hours, days, weeks or months, such as -1h, -1d, +2w or -1M`);
  const localMs = localMsOf(date);
  if (unit === 'h') return dateOf(timetable.addHours(localMs, Number(count)));
  if (unit !== 'M') return dateOf(localMs + Number(count) * UNIT_MS[unit]!);
  const day = new Date(localMs);
  const [year, month] = [day.getUTCFullYear(), day.getUTCMonth() + Number(count)];
  const last = new Date(Date.UTC(year, month + 1, 0)).getUTCDate();
  return dateOf(day.setUTCFullYear(year, month, Math.min(day.getUTCDate(), last)));
}

function formatDate(date: string, format: string): string {
  if (/[^-_/.: T]/.test(format.replace(FORMAT_TOKEN, '')))
    throw new PlaceholderError(`has the format ${format}; write it with yyyy, yy, MM, dd, HH and mm, and - _ / . : or T between them`);
  if (/HH\W?MM/.test(format) || (format.includes('mm') && !format.includes('HH') && format !== 'mm'))
    throw new PlaceholderError(`has the format ${format}, but MM is the month, and mm the minute`);
  return format.replace(FORMAT_TOKEN, (part) => date.slice(...TOKEN_POSITIONS[part]!));
}

const variableOf = (parameter: string): string => `FEITIAN_PARAMETER_${parameter.toUpperCase()}`;

/** The environment variables that pass the date and the parameters to programs. */
export const variablesOf = (values: PlaceholderValues): Record<string, string> => ({
  FEITIAN_DATE: fillText('{date}', values),
  FEITIAN_HOUR: fillText('{hour}', values),
  ...Object.fromEntries(Object.entries(values.parameters).map(([name, value]) => [variableOf(name), String(value)])),
});

/** Lets a document without a schedule pass validation: its required parameters get their values only when a run starts. */
export const withPlaceholderParameters = (document: JsonObject): JsonObject => ({
  ...document,
  parameters: Object.fromEntries(Object.entries(document.parameters ?? {}).map(([name, value]) => [name, value ?? name])),
});
