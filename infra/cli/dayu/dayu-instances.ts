import type { Command } from 'commander';
import { withPackages } from '../../../services/ace/core/app-descriptor.ts';
import { dayuAgentService, type Instance } from '../../../services/dayu/agent-contract.ts';
import { DAYU_AGENT_SERVICE } from '../../../services/dayu/contract.ts';
import { type ClusterConnection, onCluster, withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf, downNodes, instancesOf, warnUnreachable } from '../../connect/dayu.ts';
import { print, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatMs } from '../../terminal/units.ts';
import { runtimeOf } from '../ace/existing-app.ts';
import { wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { type InstanceFilter, instanceName, matchingInstances, printLogs } from './instance-logs.ts';

const LOG_LINES_DEFAULT = 50;

/** `feitian dayu ps`, `logs` and `exec`: the commands for the running instances of services. `silent` lists the nodes that did not answer. */
export function registerInstanceVerbs(dayu: Command): void {
  verb(dayu, 'ps [application]', 'list the running instances of all services, or of one', 'feitian dayu ps').run(
    onCluster,
    async (connection, application: string | undefined) => {
      const { instances, silent } = await instancesOf(connection, application);
      if (instances.length === 0 && silent.length > 0) throw new Error(`no answer from ${silent.join(', ')}`);
      const down = (await downNodes(connection)).map((node) => `${node} (it is down, or cut off)`);
      if (silent.length + down.length > 0) warnUnreachable([...silent, ...down]);
      return instances;
    },
    (instances) => (instances.length > 0 ? instanceTable(instances, Date.now()) : 'nothing is running'),
  );

  verb(
    dayu,
    'logs <application>',
    'print the end of what the instances of a service have written; with -f also what they write from now on, until you press Ctrl-C',
    'feitian dayu logs hello -f',
    'feitian dayu logs hello --node node-1 --role web -n 200',
  )
    .option('-n, --lines <n>', 'number of lines of each instance', wholeNumber, LOG_LINES_DEFAULT)
    .option('-f, --follow', 'keep printing')
    .option('-t, --times', 'begin each line with its time, to the second, and the version that wrote it')
    .option('--role <role>', 'only this role, or one instance such as web.2')
    .option('--node <node>', 'only the instances on this node')
    .answer(
      (application: string, options: VerbOptions & { lines: number; follow?: boolean; times?: boolean; role?: string; node?: string }) => {
        const { dir, json, lines, follow = false, times, role, node } = options;
        if (json) throw new UsageError('logs are text, so --json has no meaning here');
        return untilInterrupted((signal) =>
          withClusterConnection(dir, (connection) =>
            printLogs(connection, { application, role, node }, { lines, follow, times, signal, print }),
          ),
        );
      },
    );

  verb(
    dayu,
    'exec <application> <command...>',
    'run a command in the directory and with the environment of an instance, and end with its exit code',
    'feitian dayu exec shop -- npm run migrate',
    'feitian dayu exec shop --node node-2 -- env',
  )
    .option('--role <role>', 'an instance of this role, or one such as web.2 (default: the first one)')
    .option('--node <node>', 'an instance on this node')
    .answer(exec);
}

/** `feitian dayu exec`: exits with the exit code of the remote command. */
async function exec(application: string, command: string[], options: VerbOptions & { role?: string; node?: string }): Promise<void> {
  const { role, node } = options;
  if (options.json) throw new UsageError('the output is that of the command, so --json has no meaning here');
  await untilInterrupted(async (signal) => {
    process.exitCode = await withClusterConnection(options.dir, (connection) =>
      execInInstance(connection, { application, role, node }, command, signal),
    );
  });
}

function instanceTable(instances: readonly Instance[], nowMs: number): string {
  const columns = [
    'service',
    'instance',
    'node',
    'version',
    { title: 'state', coloured: true },
    right('for'),
    right('restarts'),
    right('pid'),
    'ports',
  ] as const;
  return renderTable(
    columns,
    instances.map((instance) => {
      const { application, node, version, state, startedAtMs, restarts, pid, ports } = instance;
      const shownPorts = Object.entries(ports).map(([name, port]) => `${name} ${port}`);
      return [
        ...[application, instanceName(instance), node, version],
        state === 'healthy' ? pc.green(state) : pc.yellow(state),
        ...[formatMs(nowMs - startedAtMs), String(restarts), String(pid ?? ''), shownPorts.join(', ')],
      ];
    }),
  );
}

/** Runs a command in the first matching instance, on this process's stdio; an ACE app's gets its installed dependencies. @returns its exit code */
async function execInInstance(
  connection: ClusterConnection,
  filter: InstanceFilter,
  command: string[],
  signal: AbortSignal,
): Promise<number> {
  const { cluster, kuafu } = connection;
  const [instance] = await matchingInstances(connection, filter);
  if (!instance) throw new Error(`no instance of ${filter.application} is running there; see: feitian dayu ps`);
  const agent = kuafu.service(dayuAgentService, `nuwa://${cluster.name}/${DAYU_AGENT_SERVICE}/${instance.node}`);
  const isApp = runtimeOf(await dayuMasterOf(connection).application({ application: filter.application })) !== undefined;
  const request = { application: filter.application, instance: instanceName(instance), command: isApp ? withPackages(command) : command };
  const call = agent.exec(request, { signal });
  const sendInput = async (): Promise<void> => {
    // A terminal is not forwarded: the command would wait forever for the end of its input.
    if (!process.stdin.isTTY) for await (const chunk of process.stdin) await call.send({}, chunk as Buffer);
    call.end();
  };
  sendInput().catch(() => {}); // sending fails only if the command has ended
  for await (const { body, attachment } of call) {
    const output = body.isError ? process.stderr : process.stdout;
    if (!output.write(Buffer.from(attachment))) await new Promise((resolve) => output.once('drain', resolve));
  }
  // A pipe that stays open would keep this process alive.
  if (!process.stdin.isTTY) process.stdin.destroy();
  return (await call.reply).code;
}
