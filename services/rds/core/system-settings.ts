/** The text of `postgresql.auto.conf`, in which Postgres stores what `alter system` sets: one line `name = 'value'` for each parameter. */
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

/** Parameters that Feitian sets, such as `port` or `archive_command`, would lead another server to the places of this one. */
export const isCarried = ({ name }: SystemSetting): boolean => parameterProblem(name, '') === undefined;

export const systemSettingsText = (settings: readonly SystemSetting[]): string => settings.map(({ line }) => `${line}\n`).join('');

/** @returns a note about those that are not carried, if there are any */
export function notesOnLeftOut(settings: readonly SystemSetting[]): string[] {
  const names = settings.filter((each) => !isCarried(each)).map(({ name }) => name);
  return names.length === 0 ? [] : [`Settings of "alter system" are left out, because Feitian sets them: ${names.join(', ')}`];
}
