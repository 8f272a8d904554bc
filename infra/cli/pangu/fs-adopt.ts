import type { Command } from 'commander';
import { messageOf } from '../../../services/base/errors.ts';
import type { LostFilesOptions } from '../../../services/pangu/client/adopt.ts';
import type { Skipped } from '../../../services/pangu/client.ts';
import type { StrayFile } from '../../../services/pangu/core/adoption.ts';
import { type ClusterConnection, withClusterConnection } from '../../connect/cluster.ts';
import { describeError, SilentFailure, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { GrowingTable } from '../../terminal/growing-table.ts';
import { JsonList } from '../../terminal/list-output.ts';
import { sanitizeLine, sanitizeText } from '../../terminal/sanitize.ts';
import { writeOut } from '../../terminal/stdio.ts';
import { right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatTime, quantity } from '../../terminal/units.ts';
import { verb } from '../shared/verb.ts';

interface AdoptOptions extends VerbOptions {
  into?: string;
  partial?: boolean;
}

/** Print at most this many skipped chunk files one by one, then only their count. */
const SKIPPED_SHOWN_MAX = 20;

/** `feitian fs adopt`: after a database loss, finds "stray" files, whose chunks are on the disks but not in the database, and restores them. */
export function registerAdopt(fs: Command): void {
  verb(
    fs,
    'adopt [patterns...]',
    'find files that are on the disks but not in the database, and bring them back',
    'feitian fs adopt',
    'feitian fs adopt --into /recovered',
    "feitian fs adopt '/books/**' --into /recovered --partial",
  )
    .option(
      '--into <directory>',
      'bring the files back below this directory, under their original paths (output of jobs: .fuxi/<run>/<task>)',
    )
    .option('--partial', 'also bring back incomplete files; reading a missing part gives an error')
    .addHelpText(
      'after',
      `
Without --into it only lists the files. Use it when the database was lost, or restored from an old backup.
Files are not copied. When interrupted, run the same command again: files that are already back are skipped.`,
    )
    .answer(async (patterns: string[], options: AdoptOptions) => {
      if (options.partial && options.into === undefined) throw new UsageError('--partial needs --into');
      await withClusterConnection(options.dir, async (connection) => {
        const skipped = new SkippedReporter();
        const scan = { ...(await wantedFiles(patterns, connection)), onSkipped: skipped.add, onProgress: printProgress };
        const failed =
          options.into === undefined ? await list(connection, scan, options) : await adopt(connection, scan, options.into, options);
        skipped.printSummary();
        if (failed || skipped.nodes > 0) throw new SilentFailure();
      });
    });
}

type ScanOptions = Required<LostFilesOptions>;

async function wantedFiles(patterns: readonly string[], { cluster }: ClusterConnection): Promise<Pick<ScanOptions, 'isWanted'>> {
  if (patterns.length === 0) return { isWanted: () => true };
  const { pathMatcher } = await import('../../../services/pangu/core/glob-path.ts');
  const matches = pathMatcher(patterns, cluster.name);
  return { isWanted: (file) => matches(pathOf(file)) };
}

/** The path to show for a lost file. Chunk headers record the path, or only its end (`isPathCut`). A chunk without one is shown by its id. */
const pathOf = ({ path, isPathCut, chunks }: StrayFile): string =>
  path === undefined ? `/chunks/${chunks[0]!.chunk}` : isPathCut ? `/${path.replace(/^\/+/, '')}` : path;

/** Lists the lost files. @returns whether any file failed, like `adopt`; here always false */
async function list({ kuafu, cluster }: ClusterConnection, scan: ScanOptions, { json }: VerbOptions): Promise<boolean> {
  const { findLostFiles } = await import('../../../services/pangu/client.ts');
  const columns = [right('size'), right('there'), 'made', 'quarantine', 'nodes', 'file'];
  const table = new GrowingTable(columns, writeOut);
  const entries = new JsonList();
  const total = { files: 0, bytes: 0 };
  for await (const file of findLostFiles(kuafu, cluster.name, scan)) {
    const { size, foundBytes, madeAtMs, nodes, quarantinedOn = '' } = file;
    total.files++;
    total.bytes += foundBytes;
    const row = [formatBytes(size), percentFound(foundBytes, size), formatTime(madeAtMs), quarantinedOn, nodes.join(' '), pathOf(file)];
    if (!(await (json ? entries.add(entryOf(file)) : table.add(row)))) return false;
  }
  if (json) await entries.end();
  else if (total.files === 0) await writeOut('nothing found: all files on the disks are in the database\n');
  else {
    await table.end();
    await writeOut(
      `\n${formatCount(total.files)} ${total.files === 1 ? 'file' : 'files'}, ${formatBytes(total.bytes)}. To bring them back: feitian fs adopt --into /recovered\n`,
    );
  }
  return false;
}

/** Rounds down, so that an incomplete file never shows 100 %. */
function percentFound(foundBytes: number, size: number): string {
  return `${Math.floor((foundBytes / size) * 100)} %`;
}

function entryOf({ chunks, file: id, ...file }: StrayFile) {
  return { ...file, path: pathOf({ ...file, chunks }), id, chunks };
}

/** @returns true when at least one file could not be brought back. */
async function adopt(
  { kuafu, cluster }: ClusterConnection,
  scan: ScanOptions,
  into: string,
  { json, partial }: AdoptOptions,
): Promise<boolean> {
  const { adoptLostFiles } = await import('../../../services/pangu/client.ts');
  const entries = new JsonList();
  let failed = false;
  let restoredCount = 0;
  await adoptLostFiles(kuafu, cluster.name, { into, partial, ...scan }, async (file, { path: to, missing, error }) => {
    const path = pathOf(file);
    if (to === undefined) failed = true;
    else restoredCount++;
    const missingBytes = missing.reduce((sum, { length }) => sum + length, 0);
    if (json) {
      await entries.add({ path, to, missing, error: error === undefined ? undefined : messageOf(error) });
      return;
    }
    if (to !== undefined)
      await writeOut(`${sanitizeLine(to)}${missingBytes > 0 ? `  incomplete: ${formatBytes(missingBytes)} missing` : ''}\n`);
    else if (error !== undefined) printWarning(`${path}: ${describeError(error)}`);
    else
      printWarning(`${path}: ${formatBytes(missingBytes)} of ${formatBytes(file.size)} are missing (add --partial to bring back the rest)`);
  });
  if (json) await entries.end();
  else if (restoredCount === 0 && !failed) await writeOut('nothing to bring back\n');
  return failed;
}

class SkippedReporter {
  nodes = 0;
  #shown = 0;
  #omitted = 0;

  readonly add = ({ node, chunk, reason }: Skipped): void => {
    if (chunk === undefined) this.nodes++;
    if (chunk !== undefined && this.#shown >= SKIPPED_SHOWN_MAX) {
      this.#omitted++;
      return;
    }
    this.#shown++;
    printWarning(chunk === undefined ? `skipped ${node}: ${reason}` : `skipped chunk ${chunk} on ${node}: ${reason}`);
  };

  printSummary(): void {
    if (this.#omitted > 0) printWarning(`${quantity(this.#omitted, 'more chunk file was', 'more chunk files were')} skipped`);
  }
}

function printWarning(text: string): void {
  process.stderr.write(`${process.stderr.isTTY ? '\r\x1b[K' : ''}feitian: ${sanitizeText(text)}\n`);
}

function printProgress(chunkFiles: number): void {
  if (process.stderr.isTTY) process.stderr.write(`\r${quantity(chunkFiles, 'chunk file')} \x1b[K`);
}
