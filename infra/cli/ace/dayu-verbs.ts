import type { EventEmitter } from 'node:events';
import { Command } from 'commander';
import { APP_ROLE } from '../../../services/ace/contract.ts';
import { register } from '../dayu/dayu.ts';

/** An app is a service, so the commands of `feitian dayu` steer it. @returns a new copy of one, which can be run or given to another group */
export function dayuVerb(name: string): Command {
  const program = new Command();
  register(program);
  return program.commands[0]!.commands.find((each) => each.name() === name)!;
}

/** Adds a command of `feitian dayu` to the group `app`, with the words of apps. */
export function addDayuVerb(group: Command, name: string, description: string, ...examples: string[]): Command {
  const command = dayuVerb(name).description(description);
  // Commander keeps the text after the help, here the examples, as a listener.
  (command as unknown as EventEmitter).removeAllListeners('afterHelp');
  command.addHelpText('after', `\nExample:\n${examples.map((line) => `  $ ${line}`).join('\n')}`);
  group.addCommand(command);
  return command;
}

/** Makes it show the rollout until that has ended, as `app push` does. Otherwise the next command for the app would fail with RolloutInProgress. */
export function alwaysWatching(command: Command): void {
  for (const option of command.options) if (option.long === '--wait' || option.long === '--watch') option.hideHelp();
  command.hook('preAction', () => void command.setOptionValue('watch', true));
}

/** A number or a rule without a role is for the web server. Other processes of the app, such as a clock, may have to run only once. */
export function scalingTheWebServer(command: Command): void {
  command.hook('preAction', () => {
    const [application, counts] = command.processedArgs as [string, string[]];
    command.processedArgs = [application, counts.map((count) => (/^\d+$/.test(count) ? `${APP_ROLE}=${count}` : count))];
    if (command.getOptionValue('role') === undefined) command.setOptionValue('role', APP_ROLE);
  });
}

/** Makes `--times` the default. */
export function withTimes(command: Command): void {
  command.options.find(({ long }) => long === '--times')!.hideHelp();
  command.option('--no-times', 'print the lines as they were written').setOptionValue('times', true);
}
