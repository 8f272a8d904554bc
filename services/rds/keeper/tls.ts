/** Copies the node's certificate for databases into an instance's directory, because Postgres reads only a key that its own user owns. */
import { readFile } from 'node:fs/promises';
import { readCertificatePair } from '../../base/server-certificate.ts';
import { RdsError } from '../contract.ts';
import { CA_FILE, CERTIFICATE_FILE } from '../core/postgres-settings.ts';
import type { KeeperContext } from './engine.ts';
import { writePrivateFile } from './home.ts';

/** @returns what the copies contain now. Pass it as `installed` next time: the copies then stay if the originals are the same, or unusable. */
export async function installCertificate({ home, tls }: Pick<KeeperContext, 'home' | 'tls'>, installed: string): Promise<string> {
  if (!tls) return '';
  if (!tls.files || !tls.caFile)
    throw new RdsError('NotPossible', 'in a secure cluster, Tubo needs --rds-certificate, --rds-key and --ca-file; see docs/tls.md');
  try {
    const [{ cert, key }, ca] = await Promise.all([readCertificatePair(tls.files), readFile(tls.caFile, 'utf8')]);
    if (cert + ca === installed) return installed;
    await writePrivateFile(home, CA_FILE, ca);
    await writePrivateFile(home, CERTIFICATE_FILE, cert === key ? cert : `${cert}\n${key}`);
    return cert + ca;
  } catch (error) {
    if (installed === '') throw error;
    return installed;
  }
}
