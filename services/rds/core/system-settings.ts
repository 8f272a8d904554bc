/** Parses `postgresql.auto.conf`, in which Postgres stores `alter system` settings as lines of `name = 'value'`. */
import { parameterProblem } from './parameters.ts';

export interface SystemSetting {
  name: string;
  value: string;
  line: string;
}

export function parseSystemSettings(text: string): SystemSetting[] {
  return [...text.matchAll(/^([^#\s=]+) *= *(.*)$/gm)].map(([line, name, value]) => ({
    name: name!.toLowerCase(),
    value: value!.replace(/^'(.*)'$/, '$1').replaceAll(/''|\\\\/g, (pair) => pair[0]!),
    line,
  }));
}

/** Whether a setting is carried over to another server. Those that Feitian manages, such as `port` or `archive_command`, are per server. */
export const isTransferable = ({ name }: SystemSetting): boolean => parameterProblem(name, '') === undefined;

export const systemSettingsText = (settings: readonly SystemSetting[]): string => settings.map(({ line }) => `${line}\n`).join('');

/** @returns a note about the settings that are not carried over, if there are any */
export function notesOnLeftOut(settings: readonly SystemSetting[]): string[] {
  const names = settings.filter((each) => !isTransferable(each)).map(({ name }) => name);
  return names.length === 0 ? [] : [`Settings of "alter system" are left out, because Feitian sets them: ${names.join(', ')}`];
}
