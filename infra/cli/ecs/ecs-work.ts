/** The `feitian ecs` commands that change a guest (VM or container; `machine` in documents). Each starts a workflow and waits for it. */
import { type Command, Option } from 'commander';
import { MIB } from '../../../services/ecs/contract.ts';
import {
  type Create,
  createSchema,
  guestOnlySchema,
  migrateSchema,
  namesOf,
  resizeSchema,
  snapshotSchema,
  stopSchema,
} from '../../../services/ecs/work-contract.ts';
import { callerIn } from '../../connect/caller.ts';
import { type ClusterConnection, onCluster, withClusterConnection } from '../../connect/cluster.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { formatBytes } from '../../terminal/units.ts';
import { collect, parseCores, positiveSize, wholeNumber } from '../shared/arguments.ts';
import { type Verb, verb } from '../shared/verb.ts';
import { readPublicKeys } from './public-keys.ts';
import { allStatuses, type GuestStatus, guestTable } from './status.ts';
import { forEachGuest, parseDiskName, runGuestWorkflow, summariesOf, summaryOf } from './work.ts';

interface SizeOptions extends VerbOptions {
  cpu?: number;
  memory?: number;
  disk?: number;
}

interface CreateOptions extends SizeOptions {
  key?: string[];
  count?: number;
  quotaGroup?: string;
}

type ForceOptions = VerbOptions & { force?: boolean };

/** Adds --cpu, --memory and --disk. With `defaults`, the help shows the default sizes of a new guest. */
function withSize(command: Verb, defaults = false): Verb {
  const defaultNote = (text: string): string => (defaults ? ` (default: ${text})` : '');
  return command
    .option('--cpu <cores>', `processors${defaultNote('1')}`, parseCores)
    .option('--memory <size>', `memory${defaultNote('1GiB')}`, positiveSize)
    .option('--disk <size>', `size of the disk; only what is written takes space${defaultNote('10GiB')}`, positiveSize);
}

const withCreateOptions = (command: Verb): Verb =>
  command
    .option('--key <file>', 'a public key that may log in as root, beside "ecs ssh"; can be repeated', collect)
    .option('--count <number>', 'make a group: NAME-1, NAME-2 and so on, in different racks', wholeNumber)
    .option('--quota-group <name>', 'the quota group that it counts for');

const sizeOf = ({ cpu, memory, disk }: SizeOptions) => ({
  cpu,
  memoryMiB: memory && Math.floor(memory / MIB),
  diskBytes: disk && Math.ceil(disk / MIB) * MIB,
});

/** @returns the status of the new guest, or of all guests of the group with --count */
async function create(
  source: Pick<Create, 'machine' | 'image' | 'from' | 'kind'>,
  options: CreateOptions,
): Promise<GuestStatus | GuestStatus[] | undefined> {
  const { dir, key = [], count } = options;
  const quotaGroup = options.quotaGroup ?? (await callerIn(dir)).team;
  const document = { ...source, ...sizeOf(options), keys: await readPublicKeys(key), count, quotaGroup };
  const result = await runGuestWorkflow(dir, 'ecsCreate', createSchema, document);
  if (!result) return undefined;
  say(result.summary);
  const created = (await withClusterConnection(dir, (connection) => allStatuses(connection, dir))).filter(({ name }) =>
    namesOf(document).includes(name),
  );
  return count === undefined ? created[0] : created;
}

const createdText = (created: GuestStatus | GuestStatus[]): string => guestTable([created].flat());

export function registerCreate(ecs: Command): void {
  const command = verb(
    ecs,
    'create <name>',
    'create a VM or container, and wait until it accepts a login',
    'feitian ecs create dev --image debian',
    'feitian ecs create web --image debian --count 3 --cpu 2 --memory 4g --disk 20g --key ~/.ssh/id_ed25519.pub',
  )
    .option('--image <name>', 'see: feitian ecs image ls', 'debian')
    .addOption(new Option('--vm', 'a virtual machine, also if no node has KVM').conflicts('container'))
    .option('--container', 'a system container, also if a node has KVM');
  withCreateOptions(withSize(command, true)).answer(
    (guest: string, options: CreateOptions & { image: string; vm?: true; container?: true }) => {
      const kind = options.vm ? 'vm' : options.container && 'container';
      return create({ machine: guest, image: options.image, kind }, options);
    },
    createdText,
  );
}

export function registerChanges(ecs: Command): void {
  const FORCE = 'cut the power, and cancel other changes; the guest loses what it has not synced';
  const powerHandler =
    (type: string) =>
    (name: string, { dir, force }: ForceOptions) =>
      forEachGuest(dir, name, (guest) => runGuestWorkflow(dir, type, stopSchema, { machine: guest, force }));

  verb(ecs, 'start <name>', 'boot a stopped guest, or all of a group', 'feitian ecs start dev').answer(
    (name: string, { dir }: VerbOptions) =>
      forEachGuest(dir, name, (guest) => runGuestWorkflow(dir, 'ecsStart', guestOnlySchema, { machine: guest })),
    summariesOf,
  );
  verb(ecs, 'stop <name>', 'shut down a guest, or all of a group; its disk stays', 'feitian ecs stop dev')
    .option('--force', FORCE)
    .answer(powerHandler('ecsStop'), summariesOf);
  verb(ecs, 'restart <name>', 'shut down a guest and boot it again, or each of a group in turn', 'feitian ecs restart dev')
    .option('--force', FORCE)
    .answer(powerHandler('ecsRestart'), summariesOf);

  const resize = verb(
    ecs,
    'resize <name>',
    'change the size of a guest, or of all of a group; a disk grows while it runs',
    'feitian ecs resize dev --disk 50g',
    'feitian ecs resize dev --cpu 4 --memory 8g --restart',
  );
  withSize(resize)
    .option('--restart', 'allow the restart that other processors or memory need')
    .answer((name: string, options: SizeOptions & { restart?: boolean }) => {
      const [{ dir, restart }, size] = [options, sizeOf(options)];
      if (Object.values(size).every((value) => value === undefined)) throw new UsageError('say what to change: --cpu, --memory or --disk');
      return forEachGuest(dir, name, (guest) => runGuestWorkflow(dir, 'ecsResize', resizeSchema, { machine: guest, ...size, restart }));
    }, summariesOf);

  verb(
    ecs,
    'snapshot <name> [snapshot]',
    'take a snapshot of the disk of a guest, also while it runs. The default name is the time',
    'feitian ecs snapshot dev before-upgrade',
  ).answer(
    (guest: string, snapshot: string | undefined, { dir }: VerbOptions) =>
      runGuestWorkflow(dir, 'ecsSnapshot', snapshotSchema, { machine: guest, snapshot }),
    summaryOf,
  );

  const clone = verb(
    ecs,
    'clone <name> <new-name>',
    'create a guest with a copy of the disk of another, or of its snapshot NAME@SNAPSHOT; the size is the same unless given',
    'feitian ecs clone dev test',
    'feitian ecs clone dev@before-upgrade dev-old',
  );
  withCreateOptions(withSize(clone)).answer(
    (from: string, guest: string, options: CreateOptions) => create({ machine: guest, from: parseDiskName(from) }, options),
    createdText,
  );

  verb(
    ecs,
    'migrate <name>',
    'move a vm to another node while it runs',
    'feitian ecs migrate dev',
    'feitian ecs migrate dev --to node-3 --restart',
  )
    .option('--to <node>', 'the node (default: the emptiest one)')
    .option('--restart', 'shut it down, and boot it on the other node; this works for containers too')
    .answer(
      (guest: string, { dir, to, restart }: VerbOptions & { to?: string; restart?: boolean }) =>
        runGuestWorkflow(dir, 'ecsMigrate', migrateSchema, { machine: guest, to, restart }),
      summaryOf,
    );

  verb(
    ecs,
    'export <name> <file>',
    'write the disk of a guest, or its snapshot NAME@SNAPSHOT, to a local file: qcow2 if its name ends so, else raw',
    'feitian ecs export dev dev.qcow2',
  ).run(
    onCluster,
    async (connection: ClusterConnection, disk: string, file: string, { dir }: VerbOptions) =>
      await (await import('./export.ts')).exportGuest(connection, dir, disk, file),
    ({ file, format, bytes }) => `wrote ${file}: a ${format} disk of ${formatBytes(bytes)}`,
  );

  verb(
    ecs,
    'remove <name>',
    'shut down and remove a guest, or all of a group, or remove the snapshot NAME@SNAPSHOT; disks go to the trash',
    'feitian ecs remove dev',
    'feitian ecs remove dev@before-upgrade',
  )
    .option('--force', FORCE)
    .answer(async (name: string, options: ForceOptions) => {
      const { machine: guest, snapshot } = parseDiskName(name);
      if (snapshot === undefined) return await powerHandler('ecsRemove')(name, options);
      const result = await runGuestWorkflow(options.dir, 'ecsSnapshot', snapshotSchema, { machine: guest, snapshot, remove: true });
      return result && [result];
    }, summariesOf);
}
