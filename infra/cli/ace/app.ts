import { type Command, Option } from 'commander';
import type { Application } from '../../../services/dayu/contract.ts';
import { type ClusterConnection, onCluster, withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf, instancesOf } from '../../connect/dayu.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { action, print, printJson, say } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { verb } from '../shared/verb.ts';
import { registerCron } from './app-cron.ts';
import { type AppStatus, appStatus, appTable } from './app-view.ts';
import { bindApp } from './bind-app.ts';
import { changeDomains } from './change-domains.ts';
import { changeVariables } from './change-variables.ts';
import { addDayuVerb, defaultToWebRole, forceWatch, showTimesByDefault } from './dayu-verbs.ts';
import { appUrl, requireApp, runtimeOf } from './existing-app.ts';
import { pushApp } from './push-app.ts';
import { removeSchedule, schedulesOf } from './schedules.ts';

/** `feitian app …`: deploys web apps from their source directories. Each app runs as a Dayu service. */
export function register(program: Command): void {
  const app = program.command('app').description('web apps: a directory online by one command');

  verb(
    app,
    'push [directory]',
    'build the app in a directory (default: this one), run it as a new version, and print its address',
    'feitian app push',
    'feitian app push ~/projects/shop --name shop',
  )
    .option('--name <name>', 'name of the app (default: that of package.json, or else of the directory)')
    .option(
      '--health <path>',
      'instances are healthy while it answers 200 to 299; "none" judges no answers; "default": / must not answer 5xx at a push (default: as the version that runs)',
    )
    .recordsUser()
    .answer(
      (directory: string | undefined, { name, health, user, dir }: VerbOptions & { name?: string; health?: string; user: string }) => {
        return pushApp({ directory: directory ?? '.', health, user, dir, say, ...(name === undefined ? {} : { name }) });
      },
      ({ address }) => address,
    );

  verb(app, 'ls', 'list the apps, with their addresses', 'feitian app ls').run(onCluster, listApps, (apps) =>
    apps.length > 0 ? appTable(apps) : 'there are no apps; make one with: feitian app push',
  );

  verb(
    app,
    'env <application> [changes...]',
    'list the variables of an app, or set (NAME=VALUE) and remove (NAME-) some, which starts it anew',
    'feitian app env shop',
    'feitian app env shop GREETING=welcome OLD_NAME-',
  )
    .recordsUser()
    .answer(async (name: string, changes: string[], options: VerbOptions & { user: string }) => {
      if (changes.length > 0) return await changeVariables(name, changes, options);
      const { values } = (await withClusterConnection(options.dir, (connection) => requireApp(connection, name))).configuration;
      if (options.json) printJson(values);
      else for (const [variable, value] of Object.entries(values)) print(`${variable}=${sanitizeText(value)}`);
    });

  verb(
    app,
    'bind <application> <service>',
    'give an app the address of a database, in the secret DATABASE_URL; or of another app or service, in a variable such as API_URL; or a bucket, a table or the secret of a quota group',
    'feitian app bind shop orders',
    'feitian app bind shop api',
    'feitian app bind shop photos --bucket',
    'feitian app bind shop SHOP_TOKEN --secret --group research',
  )
    .option('--variable <name>', 'another name for the variable')
    .option('--database', 'the database is meant, where a service has the same name')
    .addOption(
      new Option('--bucket', 'a bucket is meant; the app gets an access key for it').conflicts(['database', 'table', 'secret', 'variable']),
    )
    .addOption(
      new Option('--table', 'an OTS table is meant; the app gets an access key for it').conflicts(['database', 'secret', 'variable']),
    )
    .addOption(new Option('--secret', 'a secret of a quota group is meant; the app also gets its later values').conflicts('database'))
    .option('--group <group>', 'with --secret: the quota group (default: "default")')
    .recordsUser()
    .answer(bindApp);

  verb(
    app,
    'domains <application> [changes...]',
    'list the host names that lead to an app, beside its own; add some, or remove them (NAME-)',
    'feitian app domains shop www.example.org',
    'feitian app domains shop www.example.org-',
  ).answer(changeDomains);

  addDayuVerb(app, 'split', 'give versions that run side by side a percentage of the requests each', 'feitian app split shop v2=10');
  showTimesByDefault(
    addDayuVerb(
      app,
      'logs',
      'print the end of what an app has written, with times and versions; with -f also what it writes from now on',
      'feitian app logs shop -f',
    ),
  );
  const scale = addDayuVerb(
    app,
    'scale',
    'change how many instances of an app answer requests; with ROLE=NUMBER, how many run of another process of its Procfile',
    'feitian app scale shop 3',
    'feitian app scale shop worker=2',
  );
  forceWatch(scale);
  defaultToWebRole(scale);
  forceWatch(
    addDayuVerb(
      app,
      'rollback',
      'return to the version before, or to the one that --to names; bindings and secrets stay',
      'feitian app rollback shop --to v3',
    ),
  );
  addDayuVerb(app, 'remove', 'stop an app; `app push` starts it again, with the variables that it had', 'feitian app remove shop').hook(
    'postAction',
    action(async (command: Command) => {
      if (process.exitCode) return;
      await withTemporal(command.opts<VerbOptions>().dir, async (client) => {
        for (const { id } of await schedulesOf(client, command.args[0])) await removeSchedule(client, id);
      });
    }),
  );
  registerCron(app);
}

/** Whether the app was removed, or its first version never became healthy: it has no desired version, no nodes and no running rollout. */
const isInactive = ({ placements, desired, rollout }: Application): boolean =>
  !desired && placements.length === 0 && rollout?.state !== 'running';

async function listApps(connection: ClusterConnection): Promise<AppStatus[]> {
  const { applications } = await dayuMasterOf(connection).applications({});
  const apps = applications.filter((each) => runtimeOf(each) !== undefined && !isInactive(each));
  const { instances } = await instancesOf(connection);
  return apps.map((each) => appStatus(each, instances, appUrl(connection.cluster, each.application)));
}
