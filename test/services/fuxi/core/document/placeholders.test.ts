import { expect, test } from 'vitest';
import { describeProblem } from '../../../../../services/base/problems.ts';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';

/** The command as it runs, or the problems of the document. */
function commandOf(command: string[], fields = {}) {
  const parsed = parseJob({ name: 'a', tasks: { t: { run: { command } } }, ...fields });
  return parsed.ok ? (parsed.job.tasks.t!.program as { command: string[] }).command : parsed.problems.map(describeProblem).join('\n');
}
const dated = { date: '2026-03-31T02:15', parameters: { region: 'eu', odd: "x'; drop" } };

test.each([
  ['{date} {hour}', '2026-03-31 02'],
  ['{date-1d:yyyy/MM/dd}', '2026/03/30'],
  ['{date-1M} {date+1w} {date-3h:ddTHH:mm} {hour-3h}', '2026-02-28 2026-04-07 30T23:15 23'],
  ['in-{region}', 'in-eu'],
  ['{odd}', "x'; drop"],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a variable of a shell
  ['{{print}} ${HOME} {a,b} { print } {a:1}', '{print} ${HOME} {a,b} { print } {a:1}'],
])('%s becomes %s', (written, filled) => {
  expect(commandOf(['echo', written], dated)).toEqual(['echo', filled]);
});

test.each([
  ['{regoin}', 'there is no parameter regoin'],
  ['{dat-1d:yyyy}', 'there is no parameter dat'],
  ['{date-1y}', 'moves a date by -1y'],
  ['{date:YYYY}', 'has the format YYYY'],
  ['{date:yyyy-mm-dd}', 'MM is the month'],
  ['{date:HH:MM}', 'MM is the month'],
  ['{date - 1d}', 'without spaces'],
  ['{region-1d}', 'only date and hour'],
  ["echo '{odd}'", 'could change its meaning'],
])('%s is a mistake with its path', (written, message) => {
  expect(commandOf(['echo', written], dated)).toMatch(new RegExp(`^tasks.t.run.command\\[1\\].*${message}`));
});

test('a parameter without a value must be set', () => {
  expect(commandOf(['true'], { parameters: { region: null } })).toMatch(/^parameters.region.*--set region=/);
});

test('a number is no value, because YAML may have changed it', () => {
  expect(commandOf(['true'], { parameters: { version: 1.1 } })).toMatch(/^parameters.version.*in quotes/);
});

test('a job that runs every hour must say for which run it waits', () => {
  const hourly = (earlier: string) => commandOf(['true'], { schedule: { cron: '@hourly' }, after: { jobs: [earlier] } });
  expect(hourly('clean')).toMatch(/^after.jobs\[0\].*clean@\{date\}T\{hour\}/);
  expect(hourly('clean@{date}T{hour}')).toEqual(['true']);
});

test('a date in SQL needs quotes', () => {
  const isValid = (sql: string) => parseJob({ name: 'a', tasks: { t: { run: { sql } } }, ...dated }).ok;
  expect(['select {date}', 'select {date-1d:yyyy/MM}'].map(isValid)).toEqual([false, false]);
  expect(isValid("select {date:yyyy}, {hour} -- it's {date}\n, '{date}'")).toBe(true);
});

test('a document without dates keeps its braces', () => {
  expect(commandOf(['awk', '{print}', '{date}', '{{a}}'])).toEqual(['awk', '{print}', '{date}', '{{a}}']);
});
