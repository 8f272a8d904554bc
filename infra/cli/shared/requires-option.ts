import type { Command } from 'commander';

/** A `preAction` hook that rejects the `dependent` options unless `required` is given too. Otherwise they would be silently ignored. */
export function requiresOption(required: string, ...dependent: string[]): (_: Command, command: Command) => void {
  return (_, command) => {
    const isGiven = (flag: string): boolean => {
      const option = command.options.find(({ long }) => long === flag)!;
      return command.getOptionValueSource(option.attributeName()) === 'cli';
    };
    const alone = dependent.find(isGiven);
    if (alone !== undefined && !isGiven(required)) command.error(`error: ${alone} needs ${required}`);
  };
}
