import { type Command, Option } from 'commander';
import { type SecretEntry, secretName } from '../../../services/secrets/contract.ts';
import { callerIn } from '../../connect/caller.ts';
import { UsageError } from '../../terminal/action.ts';
import { resultWithText, textOf, type VerbOptions } from '../../terminal/answer.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable } from '../../terminal/table.ts';
import { formatTime } from '../../terminal/units.ts';
import { describeChange, describeSecrets, removeSecret, secretsOf, setSecret } from '../dayu/dayu-secrets.ts';
import { type Verb, verb } from '../shared/verb.ts';
import { readSecret } from './read-secret.ts';
import { assertGroup, withGroup, withStore } from './secret-store.ts';

type Options = VerbOptions & { group: string; app?: string };

/** `feitian secret …`: manages the secrets of quota groups and apps. No command prints a value. */
export function register(program: Command): void {
  const secret = program.command('secret').description('passwords and tokens for jobs and apps, stored encrypted');

  withOwner(
    verb(
      secret,
      'set <name>',
      'set a secret to the text on standard input, or ask for it',
      'feitian secret set SHOP_TOKEN        # asks, and does not show what you type',
      'feitian secret set SHOP_TOKEN --group research < token.txt',
    ),
  ).answer(async (name: string, options: Options) => {
    const { app, group } = options;
    if (app !== undefined) return appChange(await setSecret(app, name, { ...options, user: (await callerIn(options.dir)).user }), app);
    assertNames(name, group);
    const value = await readSecret(`${name}: `);
    const { applications } = await withStore(options, (store) => store.set({ group, name, value }));
    const restarts = applications.map((each) => `${each} gets it with its next rollout, such as: feitian dayu restart ${each}`);
    return resultWithText([`${name} is set for the quota group ${group}`, ...restarts].join('\n'), { name, group, applications });
  }, textOf);

  withOwner(
    verb(secret, 'list', 'list the secrets that jobs of a quota group see, without their values', 'feitian secret list --group research'),
  )
    .alias('ls')
    .answer(async (options: Options) => {
      const { app, group } = options;
      if (app !== undefined) {
        const names = await secretsOf(app, options);
        return resultWithText(
          describeSecrets(names, app),
          names.map((name) => ({ name, app })),
        );
      }
      assertGroup(group);
      const { secrets } = await withStore(options, (store) => store.list({ group }));
      return resultWithText(secrets.length > 0 ? secretTable(secrets) : `the quota group ${group} has no secrets`, secrets);
    }, textOf);

  withOwner(verb(secret, 'remove <name>', 'remove a secret; running attempts keep its value', 'feitian secret remove SHOP_TOKEN')).answer(
    async (name: string, options: Options) => {
      const { app, group } = options;
      if (app !== undefined) return appChange(await removeSecret(app, name, { ...options, user: (await callerIn(options.dir)).user }), app);
      assertNames(name, group);
      await withStore(options, (store) => store.remove({ group, name }));
      return resultWithText(`${name} is removed from the quota group ${group}`, { name, group });
    },
    textOf,
  );
}

const withOwner = (command: Verb): Verb =>
  withGroup(command).addOption(new Option('--app <name>', 'an app or a service, instead of a quota group').conflicts('group'));

const appChange = (changed: Parameters<typeof describeChange>[0], app: string) => resultWithText(describeChange(changed, app), changed);

/** The message leaves out the name, because `NAME=value` is a likely mistake. */
function assertNames(name: string, group: string): void {
  const problem = secretName.safeParse(name).error?.issues[0]?.message;
  if (problem !== undefined) throw new UsageError(`the name of a secret ${problem}; its value comes from standard input`);
  assertGroup(group);
}

const secretTable = (secrets: readonly SecretEntry[]): string =>
  renderTable(
    ['name', 'group', 'set', 'by'],
    secrets.map(({ name, group, updatedAtMs, updatedBy }) => [name, sanitizeLine(group), formatTime(updatedAtMs), updatedBy]),
  );
