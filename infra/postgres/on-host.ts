/** What a host needs for the cluster's own database: programs, a secret, and the way to the primary. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createFile } from '../../services/base/replace-file.ts';
import { verifiedUrl } from '../../services/base/trust.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import { passwordOf } from '../../services/rds/passwords.ts';
import type { Host } from '../directory/host-file.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { databasePrograms } from '../setup/database-programs.ts';

/** The major version on all hosts. It is that of a local cluster, whose backups must load. */
export const POSTGRES_VERSION = 18;
/** The user of all roles, and the name of their database. */
export const OWNER = 'feitian';

const keyFileOf = ({ keys }: ClusterLayout): string => join(keys, 'control', 'postgres-key');

/** Errors: ProgramMissing. */
export async function findPostgresPrograms(): Promise<{ bin: string; patroni: { python: string; packages: string } }> {
  const programs = databasePrograms('this host', { tls: true });
  // Temporal's visibility schema needs the extension.
  const { bin } = await programs.postgres({ version: POSTGRES_VERSION, tools: true, extensions: ['btree_gin'] });
  return { bin, patroni: await programs.patroni() };
}

export async function preparePostgresHost(): Promise<void> {
  await findPostgresPrograms();
}

/** Creates the key from which all passwords of Postgres and Patroni are derived, unless it exists. */
export async function createPostgresSecrets(layout: ClusterLayout): Promise<void> {
  await mkdir(dirname(keyFileOf(layout)), { recursive: true, mode: 0o700 });
  await createFile(keyFileOf(layout), randomBytes(32).toString('hex'));
}

/** Only on a control host. */
export const postgresPassword = (layout: ClusterLayout, user: string): string =>
  passwordOf(readFileSync(keyFileOf(layout), 'utf8'), { users: {} }, user);

/** The URL of the primary, through this host's balancer. Only on a control host. */
export const databaseUrl = ({ layout }: Pick<Host, 'layout'>, database = OWNER): string =>
  verifiedUrl(`postgres://${OWNER}:${postgresPassword(layout, OWNER)}@127.0.0.1:${PORTS.postgresBalanced}/${database}`, layout.caFile);
