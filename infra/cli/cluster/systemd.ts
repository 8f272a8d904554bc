/** The options `--systemd` and `--install`, shared by `feitian run` and `feitian up`. */
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { replaceFile } from '../../../services/base/replace-file.ts';
import type { Unit, UnitOptions } from '../../systemd/units.ts';
import { print, printJson, say } from '../../terminal/action.ts';
import { requiresOption } from '../shared/requires-option.ts';

export interface SystemdFlags {
  systemd?: string | true;
  install?: string | true;
  json?: boolean;
}

export function withSystemdOptions<C extends Command>(command: C): C {
  return command
    .option('--systemd [user]', 'start nothing, and print a unit for systemd that runs this command as this user (default: you)')
    .option('--install [root]', 'write the unit and its settings into /etc, or into etc below this directory')
    .hook('preAction', requiresOption('--systemd', '--install'));
}

const FEITIAN = [process.execPath, fileURLToPath(new URL('../../bin/feitian.mjs', import.meta.url))];

/** Collects the inputs for a systemd unit. `variables` names the environment variables to copy into it, besides Temporal's. */
export function collectUnitInputs({ systemd }: SystemdFlags, directories: readonly string[], variables: readonly string[]): UnitOptions {
  const isKept = (name: string): boolean =>
    [...variables, 'FEITIAN_LOG_LEVEL', 'PATH', 'LANG'].includes(name) || name.startsWith('TEMPORAL_');
  const settings = Object.entries(process.env).filter((entry): entry is [string, string] => isKept(entry[0]) && !!entry[1]);
  const user = typeof systemd === 'string' ? systemd : userInfo().username;
  return { feitian: FEITIAN, user, workingDirectory: process.cwd(), directories, settings: Object.fromEntries(settings) };
}

export async function printOrInstall({ name, files }: Unit, { install, json }: SystemdFlags): Promise<void> {
  if (!install)
    return json
      ? printJson({ name, files })
      : print(
          files
            .map(({ path, text }) => `# ${path}\n${text}`)
            .join('\n')
            .trimEnd(),
        );
  const root = install === true ? '/' : install;
  const paths = files.map(({ path }) => join(root, path));
  try {
    await writeUnitFiles(files, root);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error;
    throw new Error('only root can install a unit; run this as root with the same variables, and name the user: --systemd USER', {
      cause: error,
    });
  }
  if (json) return printJson({ name, paths });
  print(`wrote ${paths.join(' and ')}. To start it now and after each boot:\n  systemctl daemon-reload && systemctl enable --now ${name}`);
}

export async function writeUnitFiles(files: Unit['files'], root = '/'): Promise<void> {
  for (const { path, text, mode } of files) {
    await mkdir(join(root, dirname(path)), { recursive: true });
    await replaceFile(join(root, path), text, { mode });
  }
}

/** Checks the unit's user and paths. Only warns, because they may be created later. The unit creates missing directories itself. */
export function checkUserAndPaths(user: string, directories: readonly string[], files: readonly string[]): void {
  const { status, stdout } = spawnSync('id', ['-u', '--', user], { encoding: 'utf8' });
  if (status !== 0) say(`feitian: the unit will not start yet: this host has no user ${user}`);
  for (const path of [...directories, ...files]) {
    const found = statSync(path, { throwIfNoEntry: false });
    if (!found && files.includes(path)) say(`feitian: the unit will not start yet: ${path} does not exist`);
    if (found && status === 0 && found.uid !== Number(stdout)) say(`feitian: the unit may not start: ${path} does not belong to ${user}`);
  }
}
