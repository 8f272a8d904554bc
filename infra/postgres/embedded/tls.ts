/** TLS for the Postgres of a secure local cluster. Its files are in the data directory, because Postgres's user may be unable to reach others. */
import { chown, readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { tryOr } from '../../../services/base/errors.ts';
import { replaceFile } from '../../../services/base/replace-file.ts';
import type { PostgresHome } from './server.ts';

const CERTIFICATE_FILE = 'server.pem';
const RULES_FILE = 'pg_hba.tls.conf';

export const postgresTlsSettings = ({ dataDir }: PostgresHome): Record<string, string> => ({
  ssl: 'on',
  ssl_cert_file: CERTIFICATE_FILE,
  ssl_key_file: CERTIFICATE_FILE,
  hba_file: join(dataDir, RULES_FILE),
});

/** Copies `source`, a certificate with its key, if it has changed. `isRunning`: Postgres is then told to load it. */
export async function installPostgresCertificate(
  { dataDir, programs: { runAs } }: PostgresHome,
  source: string,
  isRunning: boolean,
): Promise<void> {
  const read = (name: string): Promise<string> => readFile(join(dataDir, name), 'utf8').catch(() => '');
  const certificate = await readFile(source, 'utf8');
  if ((await read(CERTIFICATE_FILE)) === certificate) return;
  for (const [name, text] of Object.entries({ [RULES_FILE]: 'hostssl all all all scram-sha-256\n', [CERTIFICATE_FILE]: certificate })) {
    const next = join(dataDir, `${name}.next`);
    await replaceFile(next, text);
    if (runAs) await chown(next, runAs.uid, runAs.gid);
    await rename(next, join(dataDir, name));
  }
  // A signal works even if the old certificate has expired. A server that is down loads the file at its start.
  const pid = Number.parseInt(await read('postmaster.pid'), 10);
  if (isRunning && pid > 1) tryOr(() => process.kill(pid, 'SIGHUP'), false);
}
