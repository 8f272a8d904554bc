/**
 * Tests new `alter system` settings by starting Postgres on an empty data directory (the probe), and reverts those that prevent the start. A
 * misspelled library, for example, would keep Postgres down, and users can change settings only by SQL.
 */
import { hasCode } from '../../base/errors.ts';
import { ADMIN } from '../contract.ts';
import type { Settings } from '../core/postgres-settings.ts';
import { isTransferable, parseSystemSettings, type SystemSetting, systemSettingsText } from '../core/system-settings.ts';
import { runTool } from './child.ts';
import { removeFromHome, writePrivateFile } from './home.ts';
import { type DataDirectory, withPrivatePostgres } from './private-postgres.ts';
import { readSystemSettings, readText, writeSystemSettings } from './system-settings.ts';

/** The last settings with which Postgres was found to start. */
const TESTED_FILE = 'tried-settings.conf';
const PROBE = 'settings-trial';

/** Not tested: settings that Feitian manages (not `isTransferable`), and the `ssl` settings, which name files that the empty data directory lacks. */
const isTested = (setting: SystemSetting): boolean => isTransferable(setting) && !setting.name.startsWith('ssl');

/** Reverts the new settings with which Postgres would not start. @returns a note for each */
export async function revertUnstartable(files: DataDirectory, settings: Settings, isRunning = false): Promise<string[]> {
  const { home, directory } = files;
  const all = await readSystemSettings(home, directory);
  const lastGood = parseSystemSettings((await readText(home, TESTED_FILE)) ?? '');
  const wanted = all.filter(isTested);
  const untested = wanted.filter(({ line }) => !lastGood.some((each) => each.line === line));
  if (untested.length === 0) return [];

  const notes: string[] = [];
  const kept = await withProbe(files, settings, async (failureWith) => {
    const failureOfAll = await failureWith(wanted);
    if (failureOfAll === undefined) return wanted;
    // The running Postgres may hold the shared memory that the probe lacks, so test again at the next start.
    if (isRunning && /shared memory/.test(failureOfAll)) return undefined;
    let working = lastGood.filter(({ name }) => wanted.some((each) => each.name === name));
    // If the old settings fail too, something else is wrong, and the real start will report it.
    if ((await failureWith(working)) !== undefined) return undefined;
    for (const setting of untested) {
      const next = [...working.filter(({ name }) => name !== setting.name), setting];
      const failure = await failureWith(next);
      if (failure === undefined) working = next;
      else notes.push(`"alter system set ${setting.name}" was taken back, because Postgres does not start with it (${failure})`);
    }
    return working;
  });
  if (!kept) return [];
  // A running Postgres may have changed the file meanwhile.
  if (systemSettingsText(await readSystemSettings(home, directory)) !== systemSettingsText(all))
    return revertUnstartable(files, settings, isRunning);
  if (notes.length > 0) await writeSystemSettings(home, directory, [...all.filter((each) => !isTested(each)), ...kept]);
  await writePrivateFile(home, TESTED_FILE, systemSettingsText(kept));
  return notes;
}

type FailureWith = (tried: readonly SystemSetting[]) => Promise<string | undefined>;

async function withProbe<T>(given: DataDirectory, settings: Settings, use: (failureWith: FailureWith) => Promise<T>): Promise<T> {
  const files = { ...given, directory: PROBE };
  const { home, bin, signal } = files;
  await removeFromHome(home, PROBE);
  try {
    await runTool(
      files,
      [`${bin}/initdb`, '--pgdata', home.at(PROBE), '--username', ADMIN, '--auth=reject', '--locale=C', '--no-sync'],
      signal,
    );
    return await use(async (tried) => {
      await writeSystemSettings(home, PROBE, tried);
      try {
        return await withPrivatePostgres(files, { ...settings, archive_mode: 'off' }, async () => undefined);
      } catch (error) {
        if (!hasCode(error, 'PostgresFailed')) throw error;
        return error.reason.replace(/^Postgres has ended: (FATAL: +)?/, '');
      }
    });
  } finally {
    await removeFromHome(home, PROBE);
  }
}
