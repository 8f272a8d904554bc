import { isUtf8 } from 'node:buffer';
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { Command } from 'commander';
import { variable } from '../../../services/dayu/data-contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { UsageError } from '../../terminal/action.ts';
import { EXIT_INTERRUPTED } from '../../terminal/interrupt.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { userName } from '../shared/user-name.ts';
import { type VerbOptions, verb } from '../shared/verb.ts';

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
    .option('--user <name>', 'user name to record', userName())
    .answer(async (application: string, name: string, options: ChangeOptions) => {
      if (!variable.safeParse(name).success) throw new UsageError(`${name} is not the name of an environment variable`);
      const value = await readSecret(`${name} of ${sanitizeLine(application)}: `);
      return await change(application, name, value, options);
    }, describeChange);

  verb(secret, 'ls <application>', 'list the names of the secrets of a service', 'feitian dayu secret ls hello').answer(
    secretsOf,
    (names, application) => (names.length > 0 ? names.join('\n') : `${application} has no secrets`),
  );

  verb(
    secret,
    'remove <application> <name>',
    'remove a secret; takes effect with the next rollout',
    'feitian dayu secret remove hello DATABASE_PASSWORD',
  )
    .option('--user <name>', 'user name to record', userName())
    .answer(async (application: string, name: string, options: ChangeOptions) => {
      const names = await secretsOf(application, options);
      if (!names.includes(name)) throw new Error(`${application} has no secret ${name}; see: feitian dayu secret ls ${application}`);
      return await change(application, name, null, options);
    }, describeChange);
}

async function secretsOf(application: string, { dir }: VerbOptions): Promise<string[]> {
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

const describeChange = ({ version }: Changed, application: string): string =>
  `configuration ${version} of ${application}; the next rollout uses it, such as: feitian dayu restart ${application}`;

/** Reads a secret from stdin, without the trailing newline. On a terminal, prompts for it without echo. */
async function readSecret(question: string): Promise<string> {
  const text = process.stdin.isTTY ? await promptWithoutEcho(question) : withoutTrailingNewline(decode(await buffer(process.stdin)));
  if (text === '') throw new UsageError('there is no value on standard input');
  return text;
}

function decode(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw new UsageError('the value on standard input is not UTF-8; encode it, for example with base64');
  return bytes.toString();
}

const withoutTrailingNewline = (text: string): string => text.replace(/\r?\n$/, '');

/** Prompts without echo: readline echoes to its `output`, which here discards everything. */
async function promptWithoutEcho(question: string): Promise<string> {
  process.stderr.write(question);
  const output = new Writable({ write: (_piece, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output, terminal: true });
  try {
    return await new Promise<string>((resolve) => {
      lines.question('', resolve);
      lines.once('close', () => resolve(''));
      // In raw mode the terminal sends Ctrl-C as a character, not as a signal.
      lines.once('SIGINT', () => {
        process.stderr.write('\n');
        process.exit(EXIT_INTERRUPTED);
      });
    });
  } finally {
    lines.close();
    process.stderr.write('\n');
  }
}
