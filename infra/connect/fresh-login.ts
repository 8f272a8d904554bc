import { statSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../services/base/errors.ts';
import { LOGIN_FILE } from '../directory/find-cluster.ts';

/** New rights reach a user this soon. A refresh costs one TLS connection. */
const FRESH_MS = 60_000;

/** If the directory is that of `feitian login`, renews its token, certificate, roots and addresses. */
export async function keepLoginFresh(dir: string): Promise<void> {
  const ageMs = tryOr(() => Math.abs(Date.now() - statSync(join(dir, LOGIN_FILE)).mtimeMs), 0);
  if (ageMs < FRESH_MS) return;
  const warning = await (await import('../security/hosts/login.ts')).tryRefreshLogin(dir);
  if (warning) process.stderr.write(`feitian: ${warning}\n`);
}
