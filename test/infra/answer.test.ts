import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { duration, positiveDuration, positiveSize, size, wholeNumber } from '../../infra/cli/shared/arguments.ts';
import { verb } from '../../infra/cli/shared/verb.ts';
import { answerOn, type VerbOptions } from '../../infra/terminal/answer.ts';
import { runVerbs } from './cli-stage.ts';

const log: string[] = [];
const onCounter = answerOn<{ add(n: number): number }>(async ({ dir }, use) => {
  log.push(`open ${dir}`);
  return await use({ add: (n) => n + 1 }).finally(() => log.push('close'));
});

function register(program: Command): void {
  verb(program, 'add <number>', 'add one', 'feitian add 1')
    .option('--name <name>', 'name of the sum', 'sum')
    .run(
      onCounter,
      async (counter, text: string, { name }: VerbOptions & { name: string }) => ({ name, sum: counter.add(Number(text)) }),
      ({ name, sum }, text) => `${name} of ${text} is ${sum}`,
      ({ sum }) => sum < 10,
    );
  verb(program, 'quiet', 'print nothing', 'feitian quiet').answer(() => undefined);
}

const ran = (...args: string[]) => runVerbs([register], [...args, '--dir', 'here']);

test('a verb prints its result as text or as JSON, and closes its connection before that', async () => {
  expect(await ran('add', '1')).toMatchObject({ code: 0, stdout: 'sum of 1 is 2\n', stderr: '' });
  expect(log.splice(0)).toEqual(['open here', 'close']);
  const { stdout } = await ran('add', '1', '--name', 'total', '--json');
  expect(JSON.parse(stdout)).toEqual({ name: 'total', sum: 2 });
});

test('a result that is not good is printed, and the exit code is 1', async () => {
  expect(await ran('add', '9')).toMatchObject({ code: 1, stdout: 'sum of 9 is 10\n', stderr: '' });
  expect(await ran('add', '9', '--json')).toMatchObject({ code: 1, stderr: '' });
});

test('a verb without a result prints nothing, also as JSON', async () => {
  expect(await ran('quiet', '--json')).toMatchObject({ code: 0, stdout: '', stderr: '' });
});

test.each([
  [duration, '500ms', 500],
  [duration, '1.5h', 5_400_000],
  [duration, '30d', 2_592_000_000],
  [duration, '0', 0],
  [size, '0', 0],
  [positiveSize, '8MiB', 8 * 1024 * 1024],
])('%o reads %s', (parse, text, value) => expect(parse(text)).toBe(value));

test.each([
  [duration, 'soon'],
  [duration, '5'],
  [duration, '-1s'],
  [positiveDuration, '0'],
  [size, 'lots'],
  [positiveSize, '0'],
  [wholeNumber, ''],
  [wholeNumber, '1.5'],
])('%o refuses %s', (parse, text) => expect(() => parse(text)).toThrow(/^not a (time|size|whole number)/));
