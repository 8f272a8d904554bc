import type { Command } from 'commander';
import { COMMANDS } from '../cli/groups.ts';
import { createProgram } from '../cli/program.ts';
import { ROLES } from '../roles/all.ts';
import { ALL_SETTINGS, variableUsageOf } from '../roles/settings.ts';
import type { RoleSummary, Setting } from './settings.ts';

/** Builds the `feitian` command with all its subcommands. Like the rest of this file, it is input for the generated parts of the manual. */
export async function loadProgram(): Promise<Command> {
  const modules = await Promise.all([...COMMANDS.values()].map(({ load }) => load()));
  return createProgram(modules.map(({ register }) => register));
}

/** Descriptions of the defaults that depend on the host. */
const HOST_DEPENDENT_DEFAULTS: Readonly<Record<string, string>> = {
  FEITIAN_CPU: 'all processors',
  FEITIAN_MEMORY_MIB: 'half of the memory',
};

export const SETTINGS: readonly Setting[] = ALL_SETTINGS.map((setting) => {
  const { flag, variable, about, schema, repeats } = setting;
  const defaults = [schema.safeParse(undefined).data].flat().filter((value) => typeof value === 'string');
  return {
    flag: flag.split(' <')[0]!,
    variable: variableUsageOf(setting),
    default: HOST_DEPENDENT_DEFAULTS[variable] ?? defaults.join(','),
    description: repeats ? `${about}; repeat for each, or separate them by commas in the variable` : about,
  };
});

const REQUIRED_BY_NEED = { nuwa: '--nuwa', node: '--node', database: '--database', temporal: 'TEMPORAL_ADDRESS' } as const;

export const ROLE_FACTS: readonly RoleSummary[] = [...ROLES.values()].map(({ name, about, needs }) => ({
  name,
  about,
  requires: Object.entries(REQUIRED_BY_NEED).flatMap(([need, setting]) => (needs[need as keyof typeof needs] ? [setting] : [])),
}));
