import type { Command } from 'commander';

/** Options that all commands have. The manual describes them by hand. */
const GLOBAL_OPTIONS = ['--dir', '--json', '--help'];
/** An option with the same description in at least this many commands is listed only once. */
const SHARED_BY_MIN = 8;

/** Markdown links to the pages that explain each command group. */
export type PagesByGroup = Readonly<Record<string, string>>;

/** Generates the manual's reference of all `feitian` commands, as Markdown, purely from the help texts of the `commander` package. */
export function describeCommands(program: Command, pagesOf: PagesByGroup): string {
  const commands = commandsOf(program);
  const overview = [...new Set(commands.map((each) => each.helpGroup()))].map((heading) => {
    const members = commands.filter((each) => each.helpGroup() === heading);
    const rows = members.map((each) => [linkTo(each), each.summary() || each.description(), pagesOf[each.name()] ?? '']);
    return markdownTable([heading.replace(':', '') || 'command', '', 'explained in'], rows);
  });
  const shared = sharedOptions(program);
  const sharedRows = [...shared].map(([option, users]) => [...option.split('\n'), users.map((each) => `\`${each}\``).join(', ')]);
  return [
    ...overview,
    '## Options of many commands',
    markdownTable(['option', '', 'commands'], sharedRows),
    ...commands.flatMap((each) => chapter(each, shared)),
  ].join('\n\n');
}

function chapter(command: Command, shared: SharedOptions): string[] {
  const below = commandsBelow(command);
  const [title, about] = [`## ${pathOf(command)}`, escapeHtml(command.description())];
  if (below.length === 0) return [title, `\`${usage(command)}\`: ${about}`, ...details(command, shared)];
  const sections = below.filter((each) => hasDetails(each, shared));
  const rows = below.map((each) => [sections.includes(each) ? linkTo(each, usage(each)) : `\`${usage(each)}\``, each.description()]);
  return [
    title,
    about,
    markdownTable(['command', ''], rows),
    ...sections.flatMap((each) => [`### ${pathOf(each)}`, ...details(each, shared)]),
  ];
}

/** The options, examples and notes of a command, which do not fit into its table row. */
function details(command: Command, shared: SharedOptions): string[] {
  const options = optionsOf(command).filter((option) => !shared.has(option));
  const rows = options.map((option) => option.split('\n'));
  const { examples, notes } = examplesAndNotesOf(command);
  return [
    ...(rows.length > 0 ? [markdownTable(['option', ''], rows)] : []),
    ...(examples.length > 0 ? [codeBlock(examples.join('\n'), 'sh')] : []),
    ...notes,
  ];
}

const hasDetails = (command: Command, shared: SharedOptions): boolean =>
  optionsOf(command).some((option) => !shared.has(option)) || examplesAndNotesOf(command).notes.length > 0;

type SharedOptions = ReadonlyMap<string, string[]>;

function sharedOptions(program: Command): SharedOptions {
  const users = new Map<string, string[]>();
  for (const command of commandsBelow(program)) {
    const name = pathOf(command).slice(`${program.name()} `.length);
    for (const option of optionsOf(command)) users.set(option, [...(users.get(option) ?? []), name]);
  }
  return new Map([...users].filter(([, names]) => names.length >= SHARED_BY_MIN));
}

/** Each option as its term and its description, separated by a newline. */
function optionsOf(command: Command): string[] {
  const help = command.createHelp();
  return help
    .visibleOptions(command)
    .filter(({ long }) => !GLOBAL_OPTIONS.includes(long ?? ''))
    .map((option) => `\`${help.optionTerm(option)}\`\n${help.optionDescription(option)}`);
}

/** Parses the help text after a command's options: lines that begin with `$` are examples, all others are notes. */
function examplesAndNotesOf(command: Command): { examples: string[]; notes: string[] } {
  const written: string[] = [];
  command.configureOutput({ writeOut: (text) => written.push(text) }).outputHelp();
  const lines = written.slice(1).join('').split('\n');
  const isExample = (line: string): boolean => line.startsWith('  $ ');
  const notes = lines.filter((line) => !isExample(line) && line !== 'Example:').join('\n');
  return {
    examples: lines.filter(isExample).map((line) => line.slice('  $ '.length)),
    notes: notes
      .split(/\n{2,}/)
      .map((paragraph) => paragraph.trim())
      .filter((paragraph) => paragraph !== '')
      // Two spaces within a line indicate an aligned table.
      .map((paragraph) => (/\S {2,}\S/.test(paragraph) ? codeBlock(paragraph) : escapeHtml(paragraph))),
  };
}

const commandsOf = (command: Command): Command[] =>
  command
    .createHelp()
    .visibleCommands(command)
    .filter((each) => each.name() !== 'help');

/** All subcommands, recursively. A command group can have its own action, so it is listed before its subcommands. */
const commandsBelow = (command: Command): Command[] => commandsOf(command).flatMap((each) => [each, ...commandsBelow(each)]);

const pathOf = (command: Command): string => (command.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name());

const usage = (command: Command): string =>
  `${pathOf(command)} ${command.usage()}`
    .replaceAll(/ \[(options|command)\]/g, '')
    .replaceAll('...', '…')
    .trim();

const linkTo = (command: Command, text = pathOf(command)): string => `[\`${text}\`](#${pathOf(command).replaceAll(' ', '-')})`;

export function markdownTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head), line(head.map(() => '---')), ...rows.map((row) => line(row.map(escapeHtml)))].join('\n');
}

const codeBlock = (text: string, language = ''): string => `\`\`\`${language}\n${text}\n\`\`\``;

/** Escapes `<` outside code spans, where `<name>` would be an HTML element. */
const escapeHtml = (text: string): string =>
  text
    .split('`')
    .map((part, i) => (i % 2 === 0 ? part.replaceAll('<', '\\<') : part))
    .join('`');
