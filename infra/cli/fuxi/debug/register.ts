import type { Command } from 'commander';
import { quantity } from '../../../terminal/units.ts';
import { wholeNumber } from '../../shared/arguments.ts';
import { verb } from '../../shared/verb.ts';
import type { SessionOptions } from './session.ts';

export function registerDebug(job: Command): void {
  verb(
    job,
    'debug <id> <task>',
    "repeat a function's failed call on this computer, with the local code, under pdb or Node's inspector",
    'feitian job debug scores-1a2b3c score',
    'feitian job debug scores-1a2b3c score --no-debugger',
  )
    .option('--instance <n>', 'the call of this instance (default: the one that has failed the job, or else the last to fail)', wholeNumber)
    .option('--project <directory>', 'where the code is (default: the current directory)')
    .option('--port <port>', "of Node's inspector; 0 takes a free one", wholeNumber, 9229)
    .option('--no-debugger', 'only run the call; exit code 1 if it fails')
    .answer(
      async (id: string, task: string, options: SessionOptions) => (await import('./session.ts')).debugCall(id, task, options),
      ({ rows }) => `the call has returned ${quantity(rows, 'row')}; nothing was published`,
    );
}
