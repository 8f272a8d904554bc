import type { Command } from 'commander';
import { Guests } from '../../../services/ecs/client.ts';
import { applicationOf, lockPath } from '../../../services/ecs/contract.ts';
import { SHUTDOWN_MS_MAX } from '../../../services/ecs/core/service.ts';
import { KEEPER_SERVICE } from '../../../services/ecs/keeper-contract.ts';
import { type ClusterConnection, onCluster, withClusterConnection } from '../../connect/cluster.ts';
import { print, say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { activeWorkflow } from '../shared/active-workflow.ts';
import { wholeNumber } from '../shared/arguments.ts';
import { type LogOptions, printKeeperLogs } from '../shared/keeper-logs.ts';
import { registerKeep } from '../shared/run-keeper.ts';
import { verb } from '../shared/verb.ts';
import { attachConsole, serveScreen } from './console.ts';
import { diskProblems } from './disk-problems.ts';
import { registerImages } from './ecs-image.ts';
import { registerQuota } from './ecs-quota.ts';
import { registerRules } from './ecs-rules.ts';
import { registerChanges, registerCreate } from './ecs-work.ts';
import { runSsh, sshLoginOf } from './ssh.ts';
import { allStatuses, guestStatus, guestTable, statusText } from './status.ts';

/** `feitian ecs …`: manages guests, that is VMs and system containers. */
export function register(program: Command): void {
  const ecs = program.command('ecs').description('guests: virtual machines and system containers, with disks that survive their node');
  registerCreate(ecs);

  verb(ecs, 'ls', 'list the guests, and what is wrong with them', 'feitian ecs ls').run(
    onCluster,
    (connection: ClusterConnection, { dir }: VerbOptions) => allStatuses(connection, dir),
    guestTable,
  );

  verb(
    ecs,
    'status <name>',
    'show a guest with its rules and snapshots, and what is wrong; exit code 1 if anything is',
    'feitian ecs status dev',
  ).run(
    onCluster,
    async (connection: ClusterConnection, name: string, { dir }: VerbOptions) => {
      const record = await new Guests(connection.nuwa).get(name);
      const [status, ofDisk] = await Promise.all([guestStatus(connection, record, dir), diskProblems(connection, record)]);
      return { ...status, problems: [...status.problems, ...ofDisk], work: await activeWorkflow(connection, lockPath(name), dir) };
    },
    statusText,
    ({ problems }) => problems.length === 0,
  );

  verb(
    ecs,
    'ssh <name> [command...]',
    'log in to a guest as root, or run a command there; after "--", options go to ssh or the command',
    'feitian ecs ssh dev',
    'feitian ecs ssh dev -- df -h /',
    'feitian ecs ssh dev -- -L 8080:localhost:80',
  ).answer(async (name: string, words: string[], { dir }: VerbOptions) => {
    process.exitCode = await runSsh(await withClusterConnection(dir, (connection) => sshLoginOf(connection, name)), words);
  });

  verb(
    ecs,
    'console <name>',
    'connect to the text console of a guest, which works without its network; Ctrl-] leaves',
    'feitian ecs console dev',
    'feitian ecs console dev --vnc 5901',
  )
    .option(
      '--vnc [port]',
      'offer the screen of a vm to VNC viewers on this computer, without a password (default port: a free one)',
      wholeNumber,
    )
    .run(onCluster, async (connection: ClusterConnection, name: string, { vnc, json }: VerbOptions & { vnc?: number | true }) => {
      if (vnc === undefined) return await untilInterrupted((signal) => attachConsole(connection, name, signal));
      if (vnc !== true && vnc > 65_535) throw new UsageError('--vnc must be a port up to 65535');
      const onReady = (address: string): void => {
        print(json ? JSON.stringify({ vnc: address }) : address);
        say('connect a VNC viewer to this address; Ctrl-C closes it');
      };
      await untilInterrupted((signal) => serveScreen(connection, name, vnc === true ? 0 : vnc, signal, onReady));
    });

  verb(ecs, 'logs <name>', "print the end of a guest's console (lines with |) and of its keeper's log", 'feitian ecs logs dev -f')
    .option('-f, --follow', 'go on with what they write from now on')
    .option('-n, --lines <number>', 'how many lines', wholeNumber, 50)
    .run(onCluster, (connection: ClusterConnection, name: string, options: LogOptions) =>
      printKeeperLogs(connection, applicationOf(name), options, () => new Guests(connection.nuwa).get(name)),
    );

  registerChanges(ecs);
  registerRules(ecs);
  registerQuota(ecs);
  registerImages(ecs);
  registerKeep(ecs, KEEPER_SERVICE, SHUTDOWN_MS_MAX, async () => (await import('../../../services/ecs/keeper/server.ts')).startKeeper);
}
