import type { Command } from 'commander';

export interface Word {
  name: string;
  description: string;
}

/** The subcommands and options that may follow a command. `path` is '' for `feitian` itself, and 'fs ls' for `feitian fs ls`. */
export interface CompletionContext {
  path: string;
  verbs: Word[];
  /** Long options only. */
  options: (Word & { takesValue: boolean })[];
}

/** Collects everything that `--help` shows, recursively, so that completion scripts always match the real commands. */
export function completionContextsOf(command: Command, path = ''): CompletionContext[] {
  const help = command.createHelp();
  const visible = help.visibleCommands(command);
  const verbs = visible.map((verb) => ({ name: verb.name(), description: firstClause(help.subcommandDescription(verb)) }));
  const options = help
    .visibleOptions(command)
    .flatMap(({ flags, description, required, optional }) =>
      (flags.match(/--[\w-]+/g) ?? []).map((name) => ({ name, description: firstClause(description), takesValue: required || optional })),
    );
  // Skip `help`: commander adds it to the visible list, but it is not a registered command.
  const below = visible.filter((verb) => command.commands.includes(verb));
  return [{ path, verbs, options }, ...below.flatMap((verb) => completionContextsOf(verb, `${path} ${verb.name()}`.trim()))];
}

const firstClause = (description: string): string => description.replace(/[;:(].*/s, '').trim();
