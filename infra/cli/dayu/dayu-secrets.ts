import type { Command } from 'commander';
import { variable } from '../../../services/dayu/data-contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { readSecret } from '../secrets/read-secret.ts';
import { verb } from '../shared/verb.ts';

type ChangeOptions = VerbOptions & { user: string };

/** `feitian dayu secret …`: manages a service's encrypted environment variables. No command prints a value. */
export function registerSecretVerbs(dayu: Command): void {
  const secret = dayu.command('secret').description('environment variables of services that are stored encrypted');

  verb(
    secret,
    'set <application> <name>',
    'set a secret to the text on standard input, or ask for it; takes effect with the next rollout',
    'feitian dayu secret set hello DATABASE_PASSWORD < password.txt',
    'feitian dayu secret set hello DATABASE_PASSWORD        # asks, and does not show what you type',
  )
    .recordsUser()
    .answer(setSecret, describeChange);

  verb(secret, 'ls <application>', 'list the names of the secrets of a service', 'feitian dayu secret ls hello').answer(
    secretsOf,
    describeSecrets,
  );

  verb(
    secret,
    'remove <application> <name>',
    'remove a secret; takes effect with the next rollout',
    'feitian dayu secret remove hello DATABASE_PASSWORD',
  )
    .recordsUser()
    .answer(removeSecret, describeChange);
}

export async function setSecret(application: string, name: string, options: ChangeOptions): Promise<Changed> {
  if (!variable.safeParse(name).success) throw new UsageError(`${name} is not the name of an environment variable`);
  const value = await readSecret(`${name} of ${sanitizeLine(application)}: `);
  return await change(application, name, value, options);
}

export async function removeSecret(application: string, name: string, options: ChangeOptions): Promise<Changed> {
  const names = await secretsOf(application, options);
  if (!names.includes(name)) throw new Error(`${application} has no secret ${name}; see: feitian dayu secret ls ${application}`);
  return await change(application, name, null, options);
}

export const describeSecrets = (names: readonly string[], application: string): string =>
  names.length > 0 ? names.join('\n') : `${application} has no secrets`;

export async function secretsOf(application: string, { dir }: VerbOptions): Promise<string[]> {
  const { configuration } = await withClusterConnection(dir, (connection) => dayuMasterOf(connection).application({ application }));
  return Object.keys(configuration.secrets ?? {}).sort();
}

interface Changed {
  version: number;
  /** The names of all secrets. */
  secrets: string[];
}

async function change(application: string, name: string, value: string | null, { dir, user }: ChangeOptions): Promise<Changed> {
  const { version, secrets = {} } = await withClusterConnection(dir, (connection) =>
    dayuMasterOf(connection).configure({ application, values: {}, secrets: { [name]: value }, user }),
  );
  return { version, secrets: Object.keys(secrets).sort() };
}

export const describeChange = ({ version }: Changed, application: string): string =>
  `configuration ${version} of ${application}; the next rollout uses it, such as: feitian dayu restart ${application}`;
