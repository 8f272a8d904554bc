/** Reuses `feitian dayu` subcommands under `feitian app`, since an app is a Dayu service. `dayuVerb` returns a fresh copy of one. */
import type { EventEmitter } from 'node:events';
import { Command } from 'commander';
import { APP_ROLE } from '../../../services/ace/contract.ts';
import { register } from '../dayu/dayu.ts';

export function dayuVerb(name: string): Command {
  const program = new Command();
  register(program);
  return program.commands[0]!.commands.find((each) => each.name() === name)!;
}

/** Adds a `feitian dayu` command to the `app` group, with a description and examples for apps. */
export function addDayuVerb(group: Command, name: string, description: string, ...examples: string[]): Command {
  const command = dayuVerb(name).description(description);
  // Drop the original examples, which commander keeps as an `afterHelp` listener.
  (command as unknown as EventEmitter).removeAllListeners('afterHelp');
  command.addHelpText('after', `\nExample:\n${examples.map((line) => `  $ ${line}`).join('\n')}`);
  group.addCommand(command);
  return command;
}

/** Forces `--watch`, as `app push` does. Otherwise the next command for the app would fail with RolloutInProgress. */
export function forceWatch(command: Command): void {
  for (const option of command.options) if (option.long === '--wait' || option.long === '--watch') option.hideHelp();
  command.hook('preAction', () => void command.setOptionValue('watch', true));
}

/** For `app scale`: a count or autoscaling rule without a role applies to `web` only. Other processes, such as a scheduler, may have to stay single. */
export function defaultToWebRole(command: Command): void {
  command.hook('preAction', () => {
    const [application, counts] = command.processedArgs as [string, string[]];
    command.processedArgs = [application, counts.map((count) => (/^\d+$/.test(count) ? `${APP_ROLE}=${count}` : count))];
    if (command.getOptionValue('role') === undefined) command.setOptionValue('role', APP_ROLE);
  });
}

export function showTimesByDefault(command: Command): void {
  command.options.find(({ long }) => long === '--times')!.hideHelp();
  command.option('--no-times', 'print the lines as they were written').setOptionValue('times', true);
}
