import type { Command } from 'commander';
import { taskSchema } from '../../../services/hosts/upgrade-contract.ts';
import { readHost } from '../../directory/host-file.ts';
import { describeError } from '../../terminal/action.ts';

/** Internal command: the agent of another version runs it during an upgrade, and reads its last line. */
export function register(program: Command): void {
  program.command('upgrade-task <directory> <request>', { hidden: true }).action(async (dir: string, text: string) => {
    const request = JSON.parse(text);
    const answer =
      request.kind === 'describe' ? describe(request.release) : perform(dir, request).catch((error) => ({ error: describeError(error) }));
    process.stdout.write(`\n${JSON.stringify(await answer)}\n`, () => process.exit(0));
  });
}

const describe = async (id: string): Promise<object> => (await import('../../hosts/upgrade/release.ts')).thisRelease(id);

const perform = async (dir: string, task: unknown): Promise<object> =>
  (await import('../../hosts/upgrade/tasks.ts')).performTask(readHost(dir)!, taskSchema.parse(task));
