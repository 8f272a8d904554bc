import type { Command } from 'commander';
import type { ServerStatus } from '../../../services/nuwa/contract.ts';
import { readClusterFile } from '../../connect/cluster.ts';
import {
  askNuwaServers,
  assertAnswered,
  callNuwaLeader,
  type GroupView,
  groupTable,
  groupViewOf,
  unavailableReason,
  viewAsJson,
} from '../../connect/nuwa-group.ts';
import { asAddress } from '../../connect/nuwa-servers.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import { renderTable } from '../../terminal/table.ts';
import { strictGroupProblems } from './nuwa-health.ts';
import { type NuwaOptions, nuwaVerb, onServers, schemeOf, withServers } from './nuwa-verb.ts';

type Members = ServerStatus['members'];

/** `feitian nuwa status` and `members`: state and membership changes of the Raft group. An `outsider` answers but is not a member. */
export function registerServers(nuwa: Command): void {
  nuwaVerb(
    nuwa,
    'status',
    'show the servers: which one leads, how far the others lag, how much each stores; exit code 1 without a leader, with --strict on any problem',
    'feitian nuwa status',
    'feitian nuwa status --nuwa 10.77.0.1:20500,10.77.0.2:20500',
    'feitian nuwa status --strict',
  )
    .option('--strict', 'exit code 1 unless all servers answer, keep up and report no problem')
    .answer(async (options: NuwaOptions & { strict?: boolean }) => {
      const view = await withServers(options, async (kuafu, addresses) => groupViewOf(await askNuwaServers(kuafu, addresses)));
      const problems = strictGroupProblems(view);
      if (options.json) printJson({ ...viewAsJson(view), well: problems.length === 0, problems });
      else print([groupTable(view), ...problemLines(view, problems)].join('\n'));
      if (view.leader === undefined || (options.strict && problems.length > 0)) process.exitCode = 1;
    });

  const members = nuwaVerb(
    nuwa,
    'members',
    'list the servers of the group; the subcommands change it, one server at a time',
    'feitian nuwa members',
    'feitian nuwa members add nuwa-4 10.77.0.4:20500',
    'feitian nuwa members promote nuwa-4',
  )
    .enablePositionalOptions()
    .run(
      onServers,
      async ({ kuafu, addresses }) => {
        const view = groupViewOf(await askNuwaServers(kuafu, addresses));
        assertAnswered(view);
        return { members: view.servers.find(({ id }) => id === view.leader)?.status?.members ?? view.servers.flatMap(knownMember) };
      },
      membersTable,
    );

  nuwaVerb(
    members,
    'add <id> <address>',
    'add a server as a learner: it gets the log and has no vote yet',
    'feitian nuwa members add nuwa-4 10.77.0.4:20500',
  ).answer(
    async (id: string, address: string, options: NuwaOptions) =>
      changeMembership(options, { kind: 'add', id, address: await fullAddress(address, options) }),
    ({ members }, id) => `${membersTable({ members })}

${id} is a learner. Start it, if it is not running:
  feitian run nuwa --nuwa-id ${id} --listen ${members.find((each) => each.id === id)?.address} --data <directory>
When it has caught up (see its lag in feitian nuwa status), give it a vote:
  feitian nuwa members promote ${id}`,
  );
  nuwaVerb(members, 'promote <id>', 'give a vote to a learner that has caught up', 'feitian nuwa members promote nuwa-4').answer(
    (id: string, options: NuwaOptions) => changeMembership(options, { kind: 'promote', id }),
    membersTable,
  );
  nuwaVerb(
    members,
    'remove <id>',
    'remove a server from the group; it may be dead or have lost its files. A replacement needs a new name and an empty directory',
    'feitian nuwa members remove nuwa-2',
  ).answer((id: string, options: NuwaOptions) => changeMembership(options, { kind: 'remove', id }), membersTable);
  nuwaVerb(members, 'move <id> <address>', 'change the address of a server', 'feitian nuwa members move nuwa-2 10.77.0.9:20500').answer(
    async (id: string, address: string, options: NuwaOptions) =>
      changeMembership(options, { kind: 'move', id, address: await fullAddress(address, options) }),
    membersTable,
  );
  nuwaVerb(
    members,
    'transfer <id>',
    'make this server the leader, for example before you stop the host of the current leader',
    'feitian nuwa members transfer nuwa-3',
  ).run(
    onServers,
    async ({ kuafu, addresses }, id: string) => {
      const { leader } = await callNuwaLeader(kuafu, addresses, (server) => server.transferLeadership({ to: id }));
      return { leader };
    },
    ({ leader }) => `${leader} leads`,
  );
}

/** Adds `tcp://` or `tls://`, whichever the local cluster uses. */
const fullAddress = async (address: string, { dir }: NuwaOptions): Promise<string> =>
  asAddress(address, schemeOf(await readClusterFile(dir).catch(() => undefined)));

async function changeMembership(
  options: NuwaOptions,
  request: { kind: 'add' | 'promote' | 'remove' | 'move'; id: string; address?: string },
): Promise<{ members: Members }> {
  if (request.id.trim() === '') throw new UsageError('give the name of the server, such as nuwa-4');
  const { members } = await withServers(options, (kuafu, addresses) =>
    callNuwaLeader(kuafu, addresses, async (server) => {
      // A new leader accepts membership changes only once it has committed an entry of its term. Reads wait for that too, so do a read first.
      await server.get({ path: '/' });
      return await server.changeMembers(request);
    }),
  );
  return { members };
}

/** The problems to print. If no server answers, their common reason is printed once, instead of one line per server. */
function problemLines(view: GroupView, problems: readonly string[]): string[] {
  const commonReason = unavailableReason(view);
  if (commonReason !== undefined) return ['', commonReason];
  return problems.length > 0 ? ['', ...problems] : [];
}

function membersTable({ members }: { members: Members }): string {
  const rows = members.map(({ id, role, address }) => [id, role, address.replace('tcp://', '')]);
  return renderTable(['server', 'role', 'address'], rows);
}

const knownMember = ({ id, address, state, status }: GroupView['servers'][number]): Members => {
  if (state === 'outsider') return [];
  return [status?.members.find((member) => member.id === id) ?? { id, address, role: state === 'learner' ? 'learner' : 'voter' }];
};
