import type { Command } from 'commander';

/** For options that only change what another one does: without it, they are wrong usage. Otherwise they would be ignored. A hook for `preAction`. */
export function needs(other: string, ...dependent: string[]): (_: Command, command: Command) => void {
  return (_, command) => {
    const isGiven = (flag: string): boolean => {
      const option = command.options.find(({ long }) => long === flag)!;
      return command.getOptionValueSource(option.attributeName()) === 'cli';
    };
    const alone = dependent.find(isGiven);
    if (alone !== undefined && !isGiven(other)) command.error(`error: ${alone} needs ${other}`);
  };
}
