/** Notes for the user on what a restore or upgrade changed, kept in the instance's directory (`home`). The workflow adds them to its result. */
import { readFile } from 'node:fs/promises';
import { type Home, writePrivateFile } from './home.ts';

const fileOf = (version: number): string => `notes-${version}.json`;

export const writeNotes = (home: Home, version: number, notes: readonly string[]): Promise<void> =>
  writePrivateFile(home, fileOf(version), JSON.stringify(notes));

export const readNotes = async (home: Home, version: number): Promise<string[]> =>
  JSON.parse(await readFile(home.at(fileOf(version)), 'utf8').catch(() => '[]'));
