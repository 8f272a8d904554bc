/** Lets queries read local files: uploads them temporarily ("lends" them), and rewrites the query to their paths in the cluster. */
import { readdir, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { FeitianError, reasonOf } from '../../../services/base/errors.ts';
import { quoted } from '../../../services/base/sql-quote.ts';
import { refuseLakeTables } from '../../../services/datasets/files/refuse-lake-tables.ts';
import { LENT_BYTES_MAX } from '../../../services/odps/contract.ts';
import { globMatcher } from '../../../services/pangu/client.ts';
import { formatBytes, quantity } from '../../terminal/units.ts';
import { localFileTokens } from './file-names.ts';
import { type Loan, lend } from './lend.ts';
import type { Odps } from './print-answer.ts';

interface LocalFile {
  path: string;
  bytes: number;
  modifiedAtMs: number;
}

interface NamedLoan extends Loan {
  /** The paths, sizes and modification times of the files, so that the same files are not sent twice. */
  key: string;
  /** Local directory, as the user wrote it. */
  from: string;
}

const WILDCARD = /[*?[{]/;
/** A name with one of these extensions means a file, even if that file does not exist. */
const DATA_EXTENSION = /\.(csv|tsv|txt|json|jsonl|ndjson|parquet|pq|xlsx|xlsm|zip)(\.(gz|zst|bz2))?$/i;

export interface SqlEdit {
  start: number;
  end: number;
  text: string;
}

export class LocalFiles {
  readonly #odps: Odps;
  readonly #notify: (text: string) => void;
  readonly #loans: NamedLoan[] = [];

  constructor(odps: Odps, notify: (text: string) => void) {
    this.#odps = odps;
    this.#notify = notify;
  }

  /** Uploads the local files that a statement names. @returns the edits that replace their names */
  async lend(sql: string): Promise<SqlEdit[]> {
    const edits: SqlEdit[] = [];
    for (const { value, start, end } of localFileTokens(sql)) {
      const files = await filesAt(value);
      if (files.length === 0 && DATA_EXTENSION.test(value))
        throw new FeitianError('UnknownTable', `there is no file ${value} here, in ${process.cwd()}`);
      if (files.length === 0) continue;
      const { directory } = await this.#loan(value, files);
      const name = files.length > 1 ? '*' : sentName(files[0]!);
      edits.push({ start, end, text: quoted(`${directory}/${name}`) });
    }
    return edits;
  }

  /** Replaces the cluster paths in a message by the local paths that the user wrote. */
  withLocalPaths(message: string): string {
    return this.#loans.reduce((text, { directory, from }) => {
      const [, path] = /^pangu:\/\/[^/]+(\/.*)$/.exec(directory)!;
      return text.replaceAll(`${directory}/`, from).replaceAll(`${path}/`, from);
    }, message);
  }

  end(): void {
    for (const loan of this.#loans.splice(0)) loan.end();
  }

  async #loan(name: string, files: readonly LocalFile[]): Promise<Loan> {
    const key = JSON.stringify(files);
    const known = this.#loans.find((loan) => loan.key === key);
    if (known) return known;
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
    if (bytes > LENT_BYTES_MAX)
      throw new FeitianError(
        'TooLarge',
        `${name} has ${formatBytes(bytes)}. Copy it into the cluster with \`feitian fs put\`, and name it there`,
      );
    const loan = await lend(
      this.#odps,
      files.map((file) => ({ path: file.path, name: sentName(file) })),
    );
    this.#notify(`sent ${files.length === 1 ? name : quantity(files.length, 'file')} (${formatBytes(bytes)}) for this query`);
    this.#loans.push({ ...loan, key, from: name.slice(0, name.length - basename(name).length) });
    return loan;
  }
}

/** The name for an uploaded file. Queries skip names that begin with `.` or `_`, and treat some characters as wildcards. */
const sentName = ({ path }: LocalFile): string =>
  basename(path)
    .replace(/^[._]/, 'x$&')
    .replace(/[*?[\]{}\\]/g, '_');

/** The local files that a name matches. Only its last segment may contain wildcards. */
async function filesAt(name: string): Promise<LocalFile[]> {
  const path = name.startsWith('~/') ? join(homedir(), name.slice(2)) : name;
  const named = await fileAt(path);
  if (named.length > 0 || !WILDCARD.test(name)) return named;
  const matches = globMatcher(basename(path));
  const names = await readdir(dirname(path)).catch(() => []);
  const found = names.filter((each) => !each.startsWith('.') && matches(each)).sort();
  const files = (await Promise.all(found.map((each) => fileAt(resolve(dirname(path), each))))).flat();
  // The cluster gets only the files, and so can't see a table's metadata.
  await refuseLakeTables(resolve(path), files, {
    mayHaveMetadata: () => true,
    list: async (directory) => (await readdir(directory).catch(() => [])).map((each) => directory + each),
  }).catch((error) => {
    throw new FeitianError(
      'InvalidSql',
      `copy this table into the cluster with \`feitian fs put\`, and give its new path as "files" below. ${reasonOf(error)}`,
    );
  });
  return files;
}

async function fileAt(path: string): Promise<LocalFile[]> {
  const found = await stat(path).catch(() => undefined);
  return found?.isFile() ? [{ path, bytes: found.size, modifiedAtMs: found.mtimeMs }] : [];
}
