import { type Command, InvalidArgumentError } from 'commander';
import { CANDIDATE_SUFFIX, type Connection, callIntervalMsOf, connectionName, SLOTS_MAX } from '../../../services/connections/contract.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { UsageError } from '../../terminal/action.ts';
import { resultWithText, textOf, type VerbOptions } from '../../terminal/answer.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable } from '../../terminal/table.ts';
import { formatTime, quantity } from '../../terminal/units.ts';
import { newJobId } from '../fuxi/job-document.ts';
import { startJob } from '../fuxi/start-job.ts';
import { verb } from '../shared/verb.ts';
import { readSecret } from './read-secret.ts';
import { assertGroup, withGroup, withStore } from './secret-store.ts';

type Options = VerbOptions & { group: string; slots?: number; rate?: string; database?: string; check: boolean };

/** `feitian connection …`. No command prints a password. */
export function register(program: Command): void {
  const connection = program.command('connection').description('outside databases and buckets that jobs read and write');
  withGroup(
    verb(
      connection,
      'set <name>',
      'try the URL on standard input from a node, and store it encrypted; without a URL, set only its limits',
      "echo 'postgresql://reader:secret@db.example.com/shop' | feitian connection set shop --slots 4",
      "echo 'mysql://writer:secret@db.example.com/reports' | feitian connection set reports",
      "echo 's3://KEY:SECRET@bucket?region=eu-west-1' | feitian connection set lake",
      'feitian connection set shop --database shop       # a database of RDS',
      'feitian connection set crm --slots 2 --rate 10/s < /dev/null  # for "uses: [crm]"',
    ),
  )
    .option(
      '--slots <n>',
      'the most containers that use it at once, in all jobs (default: unchanged; at first 4, and no limit for S3)',
      parseSlots,
    )
    .option('--rate <calls>', 'the most calls of all tasks that have it in "uses", such as 10/s or 600/m; "none" removes it', parseRate)
    .option('--database <name>', 'a database of RDS, instead of a URL')
    .option('--no-check', 'store it without trying it')
    .answer(
      set,
      ({ name, group, ...fields }: Connection) =>
        `${name} is set for the quota group ${group}: ${sanitizeLine(describeTarget(fields))}, ${fields.slots ? quantity(fields.slots, 'slot') : 'no limit'}${fields.rate ? `, calls at ${fields.rate}` : ''}`,
    );
  withGroup(verb(connection, 'list', 'list the connections that jobs of a quota group see', 'feitian connection list --group research'))
    .alias('ls')
    .answer(list, connectionTable);
  withGroup(verb(connection, 'remove <name>', 'remove a connection; running attempts go on', 'feitian connection remove shop')).answer(
    async (name: string, options: Options) => {
      const { group } = options;
      assertNames(name, group);
      await withStore(options, (store) => store.removeConnection({ group, name }));
      return resultWithText(`${name} is removed from the quota group ${group}`, { name, group });
    },
    textOf,
  );
}

async function set(name: string, options: Options): Promise<Connection> {
  const { group, slots, database, rate } = options;
  const hasLimits = (slots ?? rate) !== undefined;
  assertNames(name, group);
  const question = `URL of ${name}${hasLimits ? ' (or nothing, to set only its limits)' : ''}: `;
  const url = database ? undefined : (await readSecret(question, { mayBeEmpty: hasLimits })).trim() || undefined;
  return withStore(options, async (store) => {
    if (options.check && (url ?? database)) {
      const candidate = { group, name: `${name}${CANDIDATE_SUFFIX}` };
      const uses = (await store.listConnections({ group })).connections.flatMap((each) => (each.name === name ? name : []));
      await store.setConnection({ ...candidate, url, database });
      const problem = await probe(candidate.name, uses, options).finally(() => store.removeConnection(candidate));
      if (problem) throw new Error(`${name} is not ${uses.length > 0 ? 'changed' : 'set'}: ${sanitizeLine(problem)}`);
    }
    return await store.setConnection({ group, name, url, database, slots, rate: rate === 'none' ? null : rate });
  });
}

/** Connects in a job, since the nodes may reach other servers than this computer does. @returns the problem, if there is one */
function probe(connection: string, uses: string[], { dir, group }: Options): Promise<string | undefined> {
  const task = { run: { operator: 'probe', options: { connection } }, uses, resources: { cpu: 0.1 } };
  const document = { name: 'connection-set', quotaGroup: group, timeout: '2m', tasks: { connect: task } };
  process.stderr.write('feitian: connecting from a node\n');
  return withTemporal(dir, async (client, cluster) => {
    const handle = await startJob({ client, cluster }, { document }, { id: newJobId(document) });
    const failure = await handle.result().then(() => undefined, explainFailure);
    if (failure)
      return `the job that tries it has failed, perhaps for lack of a free slot or node; see --no-check. ${describeFailure(failure)}`;
    const { notes, warnings } = await handle.query<JobProgress>('progress');
    const ofTask = (all: string[] = []): string[] => all.flatMap((note) => /^connect: (.*)/s.exec(note)?.[1] ?? []);
    for (const warning of ofTask(warnings)) process.stderr.write(`feitian: warning: ${sanitizeLine(warning)}\n`);
    return ofTask(notes)[0];
  });
}

async function list(options: Options): Promise<Connection[]> {
  assertGroup(options.group);
  return (await withStore(options, (store) => store.listConnections({ group: options.group }))).connections;
}

function parseSlots(text: string): number {
  if (!/^[1-9]\d*$/.test(text) || Number(text) > SLOTS_MAX)
    throw new InvalidArgumentError(`Expected a whole number from 1 to ${SLOTS_MAX}.`);
  return Number(text);
}

function parseRate(text: string): string {
  if (text !== 'none' && !callIntervalMsOf(text))
    throw new InvalidArgumentError('Expected a rate such as 10/s, 600/m or 100/15m, or "none".');
  return text;
}

/** The message leaves out the name, because a URL in its place is a likely mistake. */
function assertNames(name: string, group: string): void {
  if (!connectionName.safeParse(name).success)
    throw new UsageError('the name of a connection has lowercase letters, digits, "_" and "-"; its URL comes from standard input');
  assertGroup(group);
}

const describeTarget = ({ kind, address }: Pick<Connection, 'kind' | 'address'>): string => (kind ? `${kind} ${address}` : 'no URL');

const connectionTable = (connections: readonly Connection[]): string =>
  connections.length === 0
    ? 'there are no connections'
    : renderTable(
        ['name', 'group', 'to', 'slots', 'rate', 'set', 'by'],
        connections.map((each) =>
          [
            each.name,
            each.group,
            describeTarget(each),
            `${each.slots ?? '-'}`,
            each.rate ?? '-',
            formatTime(each.updatedAtMs),
            each.updatedBy,
          ].map(sanitizeLine),
        ),
      );
