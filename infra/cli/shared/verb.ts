/** Defines the subcommands ("verbs") of `feitian` on top of commander, with the options `--dir` and `--json`. */
import { Command, Option } from 'commander';
import { keepLoginFresh } from '../../connect/fresh-login.ts';
import { findAnyCluster, findCluster } from '../../directory/find-cluster.ts';
import { type AnswerOn, type ArgsAfter, answer, type Run, type RunOn, type Show } from '../../terminal/answer.ts';

export const DIRECTORY_DEFAULT = '.feitian';

/** A subcommand whose handler returns data. `--json` prints that data; otherwise the first function of `show` formats it as text. */
export class Verb extends Command {
  answer<F extends Run>(run: F, ...show: Show<ReturnType<F>, Parameters<F>>): this {
    return this.action(answer(run, ...show));
  }

  /** Adds `--user`. Its default depends on the cluster, so it is set when the command runs. */
  recordsUser(): this {
    return this.option('--user <name>', 'user name to record (default: that of your own key, or else $USER)').hook(
      'preAction',
      async (_, action) => {
        if (this.getOptionValue('user') !== undefined) return;
        const { callerIn } = await import('../../connect/caller.ts');
        this.setOptionValue('user', (await callerIn(action.getOptionValue('dir'))).user);
      },
    );
  }

  /** Like `answer`, but passes a connection to the handler. `on` opens it, for example `onPangu`. */
  run<Service, F extends RunOn<Service>>(on: AnswerOn<Service>, run: F, ...show: Show<ReturnType<F>, ArgsAfter<F>>): this {
    return this.action(on(run, ...show));
  }
}

/** Defines a command with `--dir` and `--json`, and with examples at the end of its help. */
export function verb(parent: Command, usage: string, description: string, ...examples: string[]): Verb {
  const directory = `${DIRECTORY_DEFAULT}, here or in a directory above; else this host's or your login's`;
  return verbWithDirectory(parent, usage, description, examples, directory).hook('preAction', async (_, command) => {
    if (command.getOptionValueSource('dir') === 'default') command.setOptionValue('dir', findAnyCluster(DIRECTORY_DEFAULT));
    await keepLoginFresh(command.getOptionValue('dir'));
  });
}

/** Like `verb`, but never falls back to this host's cluster or to a login. */
export function localVerb(parent: Command, usage: string, description: string, ...examples: string[]): Verb {
  return verbWithDirectory(parent, usage, description, examples, `${DIRECTORY_DEFAULT}, here or in a directory above`).hook(
    'preAction',
    (_, command) => {
      if (command.getOptionValueSource('dir') === 'default') command.setOptionValue('dir', findCluster(DIRECTORY_DEFAULT));
    },
  );
}

/** Like `verb`, for commands that create a cluster: `--dir` defaults to the current directory, even if a parent has a cluster. */
export function clusterCreatingVerb(parent: Command, usage: string, description: string, ...examples: string[]): Verb {
  return verbWithDirectory(parent, usage, description, examples, `${DIRECTORY_DEFAULT}, here`);
}

/** `directory` describes the default of `--dir` in the help. */
export function verbWithDirectory(
  parent: Command,
  usage: string,
  description: string,
  examples: string[],
  directory: string,
  dir = DIRECTORY_DEFAULT,
): Verb {
  const [name, ...parts] = usage.split(' ');
  const command = new Verb(name).copyInheritedSettings(parent);
  for (const part of parts) command.argument(part);
  parent.addCommand(command);
  return command
    .description(description)
    .addOption(new Option('--dir <directory>', 'directory of the cluster').env('FEITIAN_DIR').default(dir, directory))
    .option('--json', 'print the result as JSON')
    .addHelpText('after', `\nExample:\n${examples.map((line) => `  $ ${line}`).join('\n')}`);
}
