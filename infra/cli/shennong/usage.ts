import { type Command, InvalidArgumentError } from 'commander';
import { USAGE_KEYS, type UsageKey, type UsageRow } from '../../../services/shennong/jobs-contract.ts';
import { onShennong } from '../../connect/shennong.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { csvCell } from '../../terminal/csv.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount } from '../../terminal/units.ts';
import { day, list } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';

interface UsageOptions extends VerbOptions {
  by?: UsageKey[];
  from?: string;
  to?: string;
  csv?: boolean;
}

const DAY_MS = 86_400_000;
const DAYS_DEFAULT = 30;
const BY_DEFAULT: UsageKey[] = ['day', 'user', 'group'];

/** `feitian usage`: reports the resources that ended jobs have used, grouped by the columns in `--by`. */
export function register(program: Command): void {
  verb(
    program,
    'usage',
    'show what jobs have used: hours of processors and memory, and bytes read and stored. A job counts on the day on which it ends, in UTC',
    'feitian usage --by user',
    'feitian usage --by group,job --from 2026-01-01 --to 2026-01-31 --csv',
  )
    .option('--by <columns>', `some of ${USAGE_KEYS.join(', ')} (default: ${BY_DEFAULT.join(',')})`, keys)
    .option('--from <day>', `the first day (default: so that there are ${DAYS_DEFAULT} days)`, day)
    .option('--to <day>', 'the last day (default: today)', day)
    .option('--csv', 'print CSV, for a spreadsheet')
    .run(
      onShennong,
      async (shennong, { by = BY_DEFAULT, from, to = new Date().toISOString().slice(0, 10) }: UsageOptions) => {
        const untilMs = Date.parse(to) + DAY_MS;
        const fromMs = from === undefined ? untilMs - DAYS_DEFAULT * DAY_MS : Date.parse(from);
        if (fromMs >= untilMs) throw new UsageError(`--from is after ${to}`);
        return (await shennong.usage({ by, fromMs, untilMs })).rows;
      },
      (rows, { by = BY_DEFAULT, csv }) => (csv ? usageCsv(rows, by) : usageTable(rows, by)),
    );
}

function keys(text: string): UsageKey[] {
  const given = [...new Set(list(text))] as UsageKey[];
  if (given.length === 0 || given.some((key) => !USAGE_KEYS.includes(key)))
    throw new InvalidArgumentError(`choose among ${USAGE_KEYS.join(', ')}.`);
  return given;
}

const hours = (seconds: number, digits: number): string => (seconds / 3_600).toFixed(digits);

function usageTable(rows: readonly UsageRow[], by: readonly UsageKey[]): string {
  if (rows.length === 0) return 'no job has ended on these days';
  return renderTable(
    [...by, ...['jobs', 'failed', 'processor hours', 'GiB hours', 'read', 'stored'].map(right)],
    rows.map((row) => [
      ...by.map((key) => row[key]!),
      ...[formatCount(row.jobs), formatCount(row.failed), hours(row.cpuSeconds, 3), hours(row.memoryGiBSeconds, 3)],
      ...[formatBytes(row.bytesRead), formatBytes(row.bytesStored)],
    ]),
  );
}

/** Prevents CSV formula injection: a spreadsheet evaluates a cell that begins with one of these characters. */
const safeCsvCell = (name: string): string => csvCell(/^[=+\-@\t\r]/.test(name) ? `'${name}` : name);

const usageCsv = (rows: readonly UsageRow[], by: readonly UsageKey[]): string =>
  [
    [...by, 'jobs', 'failed', 'processor_hours', 'memory_gib_hours', 'bytes_read', 'bytes_stored'],
    ...rows.map((row) => [
      ...by.map((key) => safeCsvCell(row[key]!)),
      ...[row.jobs, row.failed, hours(row.cpuSeconds, 6), hours(row.memoryGiBSeconds, 6), row.bytesRead, row.bytesStored],
    ]),
  ].join('\n');
