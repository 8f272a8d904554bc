/**
 * The files that the tasks of a job share, and their fingerprint for one task. It covers the content of the files that the task has read. Of the others
 * it covers what a program can learn without opening them: all names, the targets of links, and the sizes of data files.
 */
import { createHash } from 'node:crypto';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import { numbersIn } from '../../../services/fuxi/core/plan/instance-ranges.ts';
import { BUILD_RECORD } from '../../../services/fuxi/core/reuse/file-order.ts';
import { comparePaths, SOURCE_FILE } from '../../../services/fuxi/core/reuse/used-files.ts';
import type { ProjectFile } from '../../../services/fuxi/project-contract.ts';
import { hashOf } from '../hash.ts';

/** A fingerprint of more files can't tell which of them has changed. The plan of 100 tasks must fit a payload. */
const NAMED_FILES_MAX = 100;
const SHORT_HASH_LENGTH = 4;

type Ranges = UsedFiles['ranges'];

const endsOf = (link: ProjectFile['link']): string[] => (link ? [link.path, link.target] : []);

export const fileHashOf = ({
  sha256,
  isExecutable = false,
  link,
}: Pick<ProjectFile, 'sha256' | 'link'> & { isExecutable?: boolean | undefined }): string =>
  hashOf([sha256, isExecutable, ...endsOf(link)]);

const metadataOf = ({ bytes, isData, isExecutable, link }: ProjectFile): string =>
  [`${isData ? bytes : bytes > 0} ${isExecutable}`, ...endsOf(link)].join('\0');

const shortHashOf = (file: ProjectFile): string => fileHashOf(file).slice(0, SHORT_HASH_LENGTH);

export class ProgramFiles {
  /** In the order that `UsedFiles` refers to. */
  readonly all: readonly ProjectFile[];
  readonly #names: string;
  /** By ranges. A calendar asks for the same ones for each day. */
  readonly #fingerprints = new Map<string, string>();

  /** A later file replaces an earlier one with the same path. */
  constructor(files: readonly ProjectFile[]) {
    this.all = [...new Map(files.map((file) => [file.path, file])).values()]
      .filter(({ path }) => !BUILD_RECORD.test(path))
      .sort((a, b) => comparePaths(a.path, b.path));
    this.#names = hashOf(this.all.map(({ path }) => path));
  }

  /** `<hash of the names> <ranges> <hash of the rest> <a short hash of each used file>`. Without a report that fits, all files count as used. */
  fingerprint(used?: UsedFiles): string {
    const ranges: Ranges = used?.count === this.all.length ? used.ranges : [[0, this.all.length]];
    const key = JSON.stringify(ranges);
    if (!this.#fingerprints.has(key)) {
      const files = this.#filesIn(ranges);
      const hash = createHash('sha256');
      for (const file of this.all) hash.update(`${metadataOf(file)}\n`);
      for (const { sha256 } of files) hash.update(sha256);
      const shortHashes = files.length > NAMED_FILES_MAX ? '' : files.map(shortHashOf).join('');
      this.#fingerprints.set(key, [this.#names, key, hashOf(hash.digest('hex')), shortHashes].join(' '));
    }
    return this.#fingerprints.get(key)!;
  }

  /** What the task of an earlier fingerprint has read. Undefined if files were added or removed since. */
  usedBy(earlier: string | undefined): UsedFiles | undefined {
    const [names, ranges] = earlier?.split(' ') ?? [];
    return names === this.#names ? { count: this.all.length, ranges: JSON.parse(ranges!) } : undefined;
  }

  /** @returns names for a message such as "… changed", or none if the task would see the same files */
  changedSince(earlier: string): string[] {
    const used = this.usedBy(earlier);
    if (!used) return ['the list of its program files'];
    if (this.fingerprint(used) === earlier) return [];
    const shortHashes = earlier.split(' ')[3]!;
    const changed = this.#filesIn(used.ranges).filter(
      (file, i) => shortHashes && !shortHashes.startsWith(shortHashOf(file), i * SHORT_HASH_LENGTH),
    );
    if (changed.length > 0) return changed.map(({ path }) => path);
    return [shortHashes || used.ranges.length === 0 ? 'the size, mode or link target of one of its files' : 'one of its files'];
  }

  /** Without any source file, the program is one of the node, of which nothing is known. */
  mayReadHour(earlier: string | undefined): boolean {
    const files = this.#readBy(earlier);
    return files.some(({ mentionsHour }) => mentionsHour) || !files.some(({ path }) => SOURCE_FILE.test(path));
  }

  mayCompareTimes(earlier: string | undefined): boolean {
    return this.#readBy(earlier).some(({ comparesTimes }) => comparesTimes);
  }

  #readBy(earlier: string | undefined): readonly ProjectFile[] {
    const used = this.usedBy(earlier);
    return used ? this.#filesIn(used.ranges) : this.all;
  }

  #filesIn(ranges: Ranges): ProjectFile[] {
    return numbersIn(ranges).flatMap((position) => this.all[position] ?? []);
  }
}
