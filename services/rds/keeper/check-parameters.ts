import { hasCode } from '../../base/errors.ts';
import { RdsError } from '../contract.ts';
import { type Settings, settingsText } from '../core/postgres-settings.ts';
import { type ChildContext, runTool } from './child.ts';
import { withSql } from './connect.ts';
import { writePrivateFile } from './home.ts';
import type { RunningInstance } from './running.ts';

const FILE = 'trial.conf';

/** Lets Postgres validate the settings without starting a server. @returns whether any of `changed` needs a restart. Errors: InvalidParameter. */
export async function checkParameters(
  context: ChildContext,
  { bin, socket }: Pick<RunningInstance, 'bin' | 'socket'>,
  { settings, changed, signal }: { settings: Settings; changed: readonly string[]; signal: AbortSignal },
): Promise<boolean> {
  const { home } = context;
  await writePrivateFile(home, FILE, settingsText(settings));
  try {
    await runTool(context, [`${bin}/postgres`, '-C', 'port', '-D', home.at(''), `--config-file=${home.at(FILE)}`], signal);
  } catch (cause) {
    if (!hasCode(cause, 'PostgresFailed')) throw cause;
    const messages = [
      ...String(cause.details.log).matchAll(
        /(?:LOG|HINT|DETAIL|FATAL): {2}(?!configuration file|skipping missing)(.*?)(?: in file .*)?$/gm,
      ),
    ];
    throw new RdsError('InvalidParameter', messages.map(([, text]) => text).join('. ') || cause.reason, { cause });
  }
  const needingRestart = await withSql(socket, (sql) => sql`select lower(name) as name from pg_settings where context = 'postmaster'`);
  return needingRestart.some(({ name }) => changed.includes(name));
}
