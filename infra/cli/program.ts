import { Command, Option } from 'commander';
import { VERSION } from '../version.ts';
import { COMMANDS } from './groups.ts';

/** Global options, which may also come before the command: `feitian --dir x status`, `feitian fs --json ls`. */
const GLOBAL_OPTIONS = ['dir', 'json'] as const;

/** Builds the `feitian` command from the subcommands that `register` adds, with grouped help and the global options. */
export function createProgram(register: readonly ((program: Command) => void)[]): Command {
  const program = new Command('feitian').description('Feitian (飞天): many hosts as one computer').version(VERSION);
  for (const each of register) each(program);
  groupHelp(program);
  addGlobalOptions(program);
  return program.hook('preAction', (_, action) => {
    for (const name of GLOBAL_OPTIONS) inheritOption(name, action);
  });
}

/** Lists the commands under their headings, each with its name and summary only. */
function groupHelp(program: Command): void {
  for (const command of program.commands) {
    const { heading, summary } = COMMANDS.get(command.name()) ?? {};
    if (summary) command.helpGroup(`${heading}:`).summary(summary);
  }
  program.configureHelp({ subcommandTerm: (command) => command.name() });
  program.commandsGroup('Help:').helpCommand('help [command]', 'show the options and examples of a command');
}

function addGlobalOptions(group: Command): void {
  if (group.commands.length === 0) return;
  // Options after a subcommand belong to that subcommand.
  group.enablePositionalOptions();
  const options = [new Option('--dir <directory>', 'directory of the cluster'), new Option('--json', 'print the result as JSON')];
  for (const option of options) {
    if (!group.options.some(({ long }) => long === option.long)) group.addOption(option.hideHelp(group.parent !== null));
  }
  for (const command of group.commands) addGlobalOptions(command);
}

/** Copies a global option from a parent command to the command that runs. The occurrence nearest to that command wins. */
function inheritOption(name: (typeof GLOBAL_OPTIONS)[number], action: Command): void {
  for (let group = action.parent; group && action.getOptionValueSource(name) !== 'cli'; group = group.parent) {
    if (group.getOptionValueSource(name) !== 'cli') continue;
    if (!action.options.some((option) => option.attributeName() === name)) action.error(`error: ${action.name()} has no option --${name}`);
    action.setOptionValueWithSource(name, group.getOptionValue(name), 'cli');
  }
}

/** The command name: the first argument that is neither a global option nor the value of one. */
export function verbOf(argv: readonly string[]): string | undefined {
  for (let i = 0; i < argv.length; i++) {
    if (argv[i] === '--dir') i++;
    else if (!argv[i]!.startsWith('-')) return argv[i];
  }
  return undefined;
}
