import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { shellWord } from '../../../services/base/shell-words.ts';
import type { KuafuClient } from '../../../services/kuafu/contract.ts';
import { nuwaService } from '../../../services/nuwa/contract.ts';
import { RECOVERY_ADVICE } from '../../../services/nuwa/log/damage.ts';
import { restoreServerFiles } from '../../../services/nuwa/log/restore.ts';
import { readSnapshotMetadata } from '../../../services/nuwa/log/snapshot-file.ts';
import { restoreNuwaServer } from '../../backup/restore-nuwa-server.ts';
import { saveSnapshot } from '../../backup/save-nuwa-snapshot.ts';
import { askNuwaServers, assertAnswered, groupViewOf, type ServerView, snapshotSource } from '../../connect/nuwa-group.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { print, printJson, SilentFailure } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { createBytesBar } from '../../terminal/bars.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, quantity } from '../../terminal/units.ts';
import { roleConfigs } from '../cluster/role-configs.ts';
import { verb } from '../shared/verb.ts';
import { type CheckedFiles, checkFiles } from './nuwa-check.ts';
import { type Comparison, compareServers, type NodeState } from './nuwa-compare.ts';
import { groupProblems, waitForCatchUp } from './nuwa-health.ts';
import { type NuwaOptions, nuwaVerb, withServers } from './nuwa-verb.ts';

/** `feitian nuwa snapshot`, `restore` and `check`: backups and consistency checks of a Raft group. A "node" here is an entry of Nuwa's tree. */
export function registerBackup(nuwa: Command): void {
  nuwaVerb(
    nuwa,
    'snapshot <file>',
    'save the whole tree into a file while the servers keep running',
    'feitian nuwa snapshot nuwa-$(date +%F).snapshot',
  )
    .option('-f, --force', 'overwrite an existing file')
    .answer(
      snapshot,
      ({ bytes, index, server }, file) => `${file}: ${formatBytes(bytes)}, up to log entry ${formatCount(index)}, from ${server}`,
    );

  verb(
    nuwa,
    'restore <file>',
    'make the files for one server of a new group from a snapshot; run it once for each server',
    'feitian nuwa restore nuwa.snapshot --data /var/lib/feitian/nuwa-1 --id nuwa-1 --members nuwa-1=tcp://10.77.0.1:20500,nuwa-2=tcp://10.77.0.2:20500,nuwa-3=tcp://10.77.0.3:20500',
  )
    .requiredOption('--data <directory>', 'data directory of the server; must be empty or missing')
    .requiredOption('--id <name>', 'name of this server')
    .requiredOption('--members <name=tcp://host:port,…>', 'all servers of the new group; the same list for each of them')
    .addHelpText(
      'after',
      `
Stop all servers of the old group first if the new ones use their addresses. Changes that were made after the snapshot are lost, and
sessions without a living client expire. New revisions and fencing tokens are higher than all that the old group ever gave out. Besides
files of "feitian nuwa snapshot", you can use a snapshot-… file from the directory of a server of the old group.`,
    )
    .answer(restore);

  nuwaVerb(
    nuwa,
    'check [directory]',
    'check that all servers have the same data and none lags behind; with a directory, check that the files of a server are intact',
    'feitian nuwa check',
    'feitian nuwa check /var/lib/feitian/nuwa-1',
  ).answer((directory: string | undefined, options: NuwaOptions) =>
    directory === undefined ? checkGroup(options) : checkDirectory(directory, options),
  );
}

async function snapshot(file: string, options: NuwaOptions & { force?: boolean }) {
  if (!existsSync(dirname(resolve(file)))) throw new Error(`there is no directory ${dirname(resolve(file))}`);
  if (existsSync(file) && !options.force) throw new Error(`${file} already exists; choose another name, or add --force`);
  const saved = await withServers(options, async (kuafu, addresses) => {
    const { id, address } = snapshotSource(groupViewOf(await askNuwaServers(kuafu, addresses)));
    return { server: id, ...(await saveSnapshot(kuafu, address, file, (bytes) => createBytesBar('snapshot', bytes))) };
  });
  return { file: resolve(file), ...saved };
}

async function checkGroup(options: NuwaOptions): Promise<void> {
  const { view, found, late, compared } = await withServers(options, async (kuafu, addresses) => {
    const { view, late } = await waitForCatchUp(kuafu, addresses);
    assertAnswered(view);
    // A lagging server has older data, so a difference there means nothing. An `outsider` answers but is not a member of the group.
    const lags = new Set(late.map(({ id }) => id));
    const compared = view.servers.filter(({ id, status, state }) => status && state !== 'outsider' && !lags.has(id));
    return { view, late, compared: compared.map(({ id }) => id), found: await compare(kuafu, compared) };
  });
  const lagging = late.map(
    ({ id, appliedIndex, wanted }) =>
      `${id} lags behind at log entry ${formatCount(appliedIndex)} of ${formatCount(wanted)}, so it was not compared`,
  );
  const problems = [...groupProblems(view), ...lagging];
  const isIntact = problems.length === 0 && found.differences.length === 0;
  if (options.json)
    printJson({ sound: isIntact, servers: compared, problems, ...found, differences: found.differences.map(differenceAsJson(compared)) });
  else print(report(found, compared, problems));
  if (!isIntact) throw new SilentFailure();
}

function compare(kuafu: KuafuClient, servers: readonly ServerView[]): Promise<Comparison> {
  return compareServers(servers.map(({ address }) => kuafu.service(nuwaService, address)));
}

const differenceAsJson =
  (servers: readonly string[]) =>
  ({ path, seen }: Comparison['differences'][number]): object => ({
    path,
    seen: Object.fromEntries(servers.map((id, i) => [id, seen[i] ? { modifyRevision: seen[i].modifyRevision } : null])),
  });

const PATHS_SHOWN = 20;

function report({ nodes, differences, moving }: Comparison, servers: readonly string[], problems: readonly string[]): string {
  const what = (seen: NodeState): string => (seen ? `revision ${seen.modifyRevision}` : 'nothing');
  const lines = problems.map((problem) => pc.red(problem));
  for (const { path, seen } of differences.slice(0, PATHS_SHOWN))
    lines.push(`${pc.red(path)} differs: ${servers.map((id, i) => `${id} has ${what(seen[i])}`).join(', ')}`);
  if (differences.length > PATHS_SHOWN) lines.push(`… and ${formatCount(differences.length - PATHS_SHOWN)} more`);
  if (moving.length > 0) lines.push(`${quantity(moving.length, 'node')} changed too often to compare them, such as ${moving[0]}`);
  const verdict = differences.length === 0 ? pc.green('no difference') : pc.red(quantity(differences.length, 'difference'));
  lines.push(`${quantity(nodes, 'node')} on ${servers.join(', ')}: ${verdict}`);
  return lines.join('\n');
}

interface RestoreFlags extends VerbOptions {
  data: string;
  id: string;
  members: string;
}

async function restore(file: string, { data, id, members, json }: RestoreFlags): Promise<void> {
  if (!existsSync(file)) throw new Error(`${file} does not exist`);
  // Validate the options as the role will, so that a mistake shows now. This command serves nothing.
  const [config] = await roleConfigs(['nuwa'], { data, nuwaId: id, nuwaMembers: members, insecure: true }, {});
  const files = { restoreFiles: restoreServerFiles, snapshotMark: readSnapshotMetadata };
  const restoreOptions = { file, dir: resolve(data), members: config!.nuwaServer!.members };
  const restored = await restoreNuwaServer(files, restoreOptions, (bytes) => createBytesBar('restore', bytes));
  if (json) return printJson({ data: restoreOptions.dir, id, ...restored });
  const { nodes, revision } = restored;
  print(`${restoreOptions.dir}: ${id} of a new group, with ${quantity(nodes, 'node')} up to revision ${formatCount(revision)}. When the files of all servers are made, start each with:
  feitian run nuwa --nuwa-id ${id} --nuwa-members ${members} --data ${shellWord(data)} --identity <key file> --trust <file>`);
}

const FILE_COLUMNS = ['file', 'kind', right('size'), { title: 'holds', coloured: true }] as const;

/** Checks the data directory of one server, or all servers of a local cluster if given `.feitian` or its `nuwa` directory. */
async function checkDirectory(directory: string, { json }: NuwaOptions): Promise<void> {
  const checked: CheckedFiles[] = [];
  for (const dir of await serverDirectories(resolve(directory))) checked.push(await checkFiles(dir));
  if (json) printJson({ sound: checked.every(({ sound: isIntact }) => isIntact), servers: checked });
  else print(checked.map(filesReport).join('\n\n'));
  if (!checked.every(({ sound: isIntact }) => isIntact)) throw new SilentFailure();
}

async function serverDirectories(dir: string): Promise<string[]> {
  const below = existsSync(clusterLayoutOf(dir).nuwaFile) ? join(dir, 'nuwa') : dir;
  const names = await readdir(below, { withFileTypes: true }).catch((cause) => {
    throw new Error(`${dir} does not exist or is not a directory`, { cause });
  });
  const servers = names.filter((entry) => entry.isDirectory() && /^nuwa-\d+$/.test(entry.name)).map(({ name }) => join(below, name));
  return servers.length > 0 ? servers.sort() : [below];
}

/** Formats the check of one server's files. `holds` describes a file's contents. */
function filesReport({ dir, files, problems, sound: isIntact, lastIndex, term }: CheckedFiles): string {
  const rows = files.map(({ file, kind, bytes, holds, problem }) => [file, kind, formatBytes(bytes), problem ? pc.red(problem) : holds]);
  const verdict = isIntact ? pc.green('sound') : pc.red('damaged');
  return [
    `${dir}: ${verdict}, up to entry ${formatCount(lastIndex)}, in term ${formatCount(term)}`,
    renderTable(FILE_COLUMNS, rows),
    ...problems.map((problem) => pc.red(problem)),
    ...(isIntact ? [] : [RECOVERY_ADVICE]),
  ].join('\n');
}
