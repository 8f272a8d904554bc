import type { Command } from 'commander';
import type { CreateOptions, NuwaClient, NuwaNode } from '../../../services/nuwa/contract.ts';
import { print, printJson, SilentFailure, UsageError } from '../../terminal/action.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatTime } from '../../terminal/units.ts';
import { positiveDuration, wholeNumber } from '../shared/arguments.ts';
import { registerBackup } from './nuwa-backup.ts';
import { registerServers } from './nuwa-servers.ts';
import { type NuwaOptions, nodePath, nuwaVerb, onNuwa, readValue, valueAsJson, withNuwa } from './nuwa-verb.ts';
import { registerWatching } from './nuwa-watching.ts';

/** `feitian nuwa …`: reads and changes the coordination tree. As in ZooKeeper, a "node" here is an entry of that tree. */
export function register(program: Command): void {
  // `members` has both options and subcommands. Options after a subcommand belong to that subcommand.
  program.enablePositionalOptions();
  const nuwa = program.command('nuwa').description('the coordination tree, and the servers that store it').enablePositionalOptions();

  nuwaVerb(nuwa, 'ls [path]', 'list the children of a node', 'feitian nuwa ls /services/tubo', 'feitian nuwa ls -l /services/pangu-chunk')
    .option('-l, --long', 'also show size, version, owner and time')
    .run(onNuwa, async (nuwa, path: string | undefined, { json, long }: NuwaOptions & { long?: boolean }) => {
      const { children, revision } = await nuwa.list(nodePath(path ?? '/'));
      if (json) printJson({ revision, children: children.map(nodeAsJson) });
      else if (children.length > 0) print(long ? longListing(children) : children.map(nameOf).join('\n'));
    });

  nuwaVerb(nuwa, 'get <path>', 'print the value of a node, unchanged', 'feitian nuwa get /services/tubo/node-1').run(
    onNuwa,
    async (nuwa, path: string, { json }: NuwaOptions) => {
      const node = await nuwa.get(nodePath(path));
      if (json) return printJson(nodeAsJson(node));
      process.stdout.write(node.value);
      if (process.stdout.isTTY) process.stdout.write('\n');
    },
  );

  nuwaVerb(
    nuwa,
    'set <path> [value]',
    'change the value of a node; - is standard input',
    'feitian nuwa set /config/limit 10',
    'feitian nuwa set /config/limits --file limits.json --version 3',
  )
    .option('--file <path>', 'read the value from this file')
    .option('--version <n>', 'only if the node still has this version', wholeNumber)
    .answer(async (path: string, given: string | undefined, options: NuwaOptions & { file?: string; version?: number }) => {
      const value = await readValue(given, options.file);
      if (value === undefined) throw new UsageError("give a value, - or --file; '' is an empty value");
      const { version } = options;
      const done = await withNuwa(options, (client) => client.set(nodePath(path), value, version === undefined ? {} : { version }));
      return { path: nodePath(path), ...done };
    });

  nuwaVerb(
    nuwa,
    'create <path> [value]',
    'create a node; - reads the value from standard input. An --ephemeral node is deleted when this command ends, so it needs --hold',
    'feitian nuwa create --parents /config/limit 10',
    'feitian nuwa create --sequential /queue/job- --file work.json',
    'feitian nuwa create --ephemeral --hold /alive/$(hostname)',
  )
    .option('--file <path>', 'read the value from this file')
    .option('-p, --parents', 'also create missing parents')
    .option('--sequential', 'append a number to the name that is never used again under this parent')
    .option('--container', 'delete the node automatically some time after its last child was deleted')
    .option(
      '--ttl <time>',
      'delete the node automatically when it has no children and was not set for this long, such as 10m',
      positiveDuration,
    )
    .option('--ephemeral', 'delete the node when this command ends')
    .option('--hold', 'keep running until Ctrl-C or SIGTERM')
    .answer(create);

  nuwaVerb(nuwa, 'rm <path>', 'remove a node', 'feitian nuwa rm --recursive /config', 'feitian nuwa rm --version 3 /config/limit')
    .option('-r, --recursive', 'also delete everything below it')
    .option('--version <n>', 'only if the node still has this version', wholeNumber)
    .run(onNuwa, async (nuwa, path: string, { recursive = false, version }: NuwaOptions & { recursive?: boolean; version?: number }) => {
      const wanted = { recursive, ...(version === undefined ? {} : { version }) };
      return { path: nodePath(path), ...(await nuwa.delete(nodePath(path), wanted)) };
    });

  registerWatching(nuwa);
  registerServers(nuwa);
  registerBackup(nuwa);
}

interface CreateFlags extends NuwaOptions {
  file?: string;
  parents?: boolean;
  sequential?: boolean;
  container?: boolean;
  ttl?: number;
  ephemeral?: boolean;
  hold?: boolean;
}

async function create(path: string, given: string | undefined, flags: CreateFlags): Promise<void> {
  const { parents, sequential, container, ephemeral, hold } = flags;
  if (ephemeral && !hold)
    throw new UsageError(
      'an --ephemeral node is deleted when this command ends: add --hold, or run a command under a lock (feitian nuwa lock)',
    );
  if (sequential && path.endsWith('/'))
    throw new UsageError(`a --sequential node needs a name, to which the number is appended, such as ${path}job-`);
  const value = (await readValue(given, flags.file)) ?? new Uint8Array();
  const options: CreateOptions = {
    ...(parents ? { parents } : {}),
    ...(sequential ? { sequential } : {}),
    ...(container ? { container } : {}),
    ...(ephemeral ? { ephemeral } : {}),
    ...(flags.ttl === undefined ? {} : { ttlMs: flags.ttl }),
  };
  const make = (interrupted?: AbortSignal): Promise<void> =>
    withNuwa(flags, async (client) => {
      const made = await client.create(nodePath(path), value, options);
      if (flags.json) printJson(made);
      else print(made.path);
      if (!interrupted || !(await expiredBefore(client, interrupted))) return;
      process.stderr.write(`feitian: the session expired, so ${made.path} may be gone\n`);
      throw new SilentFailure();
    });
  await (hold ? untilInterrupted(make) : make());
}

/** Whether the client's session expired before the signal aborted. */
function expiredBefore({ session }: NuwaClient, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    session.onState((state) => state === 'expired' && resolve(true));
    signal.addEventListener('abort', () => resolve(false));
    if (signal.aborted) resolve(false);
  });
}

const nameOf = ({ path, childCount }: NuwaNode): string => path.slice(path.lastIndexOf('/') + 1) + (childCount > 0 ? '/' : '');

function longListing(nodes: NuwaNode[]): string {
  const columns = [right('size'), right('version'), 'owner', 'modified', 'name'] as const;
  return renderTable(
    columns,
    nodes.map((node) => [
      formatBytes(node.value.length),
      String(node.version),
      node.creator + kindOf(node),
      formatTime(node.modifiedAtMs),
      nameOf(node),
    ]),
  );
}

function kindOf({ ephemeralOwner, container, ttlMs }: NuwaNode): string {
  if (ephemeralOwner !== undefined) return ' (ephemeral)';
  if (container) return ' (container)';
  return ttlMs === undefined ? '' : ' (TTL)';
}

const nodeAsJson = ({ value, ...node }: NuwaNode): object => ({ ...node, ...valueAsJson(value) });
