/**
 * The files that the tasks of a job share, and their fingerprint for one task. It covers the content of the files that the task has read. Of the others
 * it covers what a program can learn without opening them: their names, the targets of links, and the sizes of data files. It leaves out each
 * `FileKind` of which the task has read no file.
 */

import { createHash } from 'node:crypto';
import { memoize } from '../../../services/base/memoize.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import { numbersIn, rangesOf } from '../../../services/fuxi/core/plan/instance-ranges.ts';
import type { Change, PresentFiles } from '../../../services/fuxi/core/record/compare.ts';
import { BUILD_RECORD } from '../../../services/fuxi/core/reuse/file-order.ts';
import { comparePaths, isTest, kindOf, SOURCE_FILE } from '../../../services/fuxi/core/reuse/used-files.ts';
import type { ProjectFile } from '../../../services/fuxi/project-contract.ts';
import { hashOf } from '../hash.ts';

/** A fingerprint of more files can't tell which of them has changed. The plan of 100 tasks must fit a payload. */
const NAMED_FILES_MAX = 100;
const SHORT_HASH_LENGTH = 4;
/** Stands among the kinds of a fingerprint that leaves out tests. */
const NO_TESTS = 'no-tests';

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

/** The fields of a fingerprint, which spaces separate. */
interface Fingerprint {
  /** A hash of the names of the covered files. */
  names: string;
  /** The used files among these. */
  ranges: Ranges;
  /** A hash of everything else. */
  rest: string;
  /** One for each used file. */
  shortHashes: string;
  /** The kinds of the used files. Without this field, all files are covered. */
  kinds: string | undefined;
  /** The Pangu path of the upload, which only serves messages. */
  upload: string;
}

function parseFingerprint(text: string): Fingerprint {
  const [names = '', ranges = '[]', rest = '', shortHashes = '', kinds, ...upload] = text.split(' ');
  return { names, ranges: JSON.parse(ranges), rest, shortHashes, kinds, upload: upload.join(' ') };
}

export const uploadOf = (fingerprint: string): string | undefined => parseFingerprint(fingerprint).upload || undefined;

export class ProgramFiles implements PresentFiles {
  /** In the order that `UsedFiles` refers to. */
  readonly all: readonly ProjectFile[];
  /** By kinds and ranges. A calendar asks for the same ones for each day. */
  readonly #hashes = new Map<string, Pick<Fingerprint, 'rest' | 'shortHashes'>>();

  /** A later file replaces an earlier one with the same path. */
  constructor(files: readonly ProjectFile[]) {
    this.all = [...new Map(files.map((file) => [file.path, file])).values()]
      .filter(({ path }) => !BUILD_RECORD.test(path))
      .sort((a, b) => comparePaths(a.path, b.path));
  }

  /** Without a report that fits, all files count as used. */
  fingerprint(used?: UsedFiles, upload = ''): string {
    return this.#fingerprint(used, upload, { mayLeaveTests: false });
  }

  /** Leaves out the project's tests too, unless one was read. It is no default, because stored hashes of fingerprints cover them. */
  fingerprintWithoutTests(used: UsedFiles): string {
    return this.#fingerprint(used, '', { mayLeaveTests: true });
  }

  #fingerprint(used: UsedFiles | undefined, upload: string, { mayLeaveTests }: { mayLeaveTests: boolean }): string {
    const read = used?.count === this.all.length ? new Set(filesIn(this.all, used.ranges)) : undefined;
    const leavesTests = mayLeaveTests && read && ![...read].some(isTest);
    const kinds = read && [...new Set([...read].flatMap((file) => kindOf(file) ?? [])), ...(leavesTests ? [NO_TESTS] : [])].sort().join();
    const { files, names } = this.#covered(kinds);
    const ranges: Ranges = read ? rangesOf(files.flatMap((file, i) => (read.has(file) ? i : []))) : [[0, files.length]];
    const { rest, shortHashes } = this.#hashesOf({ kinds, ranges });
    return [names, JSON.stringify(ranges), rest, shortHashes, ...(read ? [kinds, upload] : [])].join(' ');
  }

  /** What the task of an earlier fingerprint has read. Undefined if covered files were added or removed since. */
  usedBy(earlier: string | undefined): UsedFiles | undefined {
    const read = this.#usedFiles(earlier);
    if (!read) return undefined;
    const chosen = new Set(read);
    return { count: this.all.length, ranges: rangesOf(this.all.flatMap((file, i) => (chosen.has(file) ? i : []))) };
  }

  /** @returns nothing if the task would see the same files */
  changedSince(earlier: string): Change[] {
    const [read, before] = [this.#usedFiles(earlier), parseFingerprint(earlier)];
    if (!read) return [{ kind: 'fileList', id: '' }];
    if (this.#hashesOf(before).rest === before.rest) return [];
    const { shortHashes } = before;
    const changed = read.filter((file, i) => shortHashes && !shortHashes.startsWith(shortHashOf(file), i * SHORT_HASH_LENGTH));
    if (changed.length > 0) return changed.map(({ path }) => ({ kind: 'programFile', id: path }));
    const hasSameContent = shortHashes !== '' || read.length === 0;
    return [{ kind: 'programFile', id: '', ...(hasSameContent && { aspect: 'metadata' }) }];
  }

  /** Like `changedSince`, but it names each file. @param former the files that the fingerprint was made of */
  differencesTo(former: ProgramFiles, earlier: string): Change[] {
    const read = former.#usedFiles(earlier);
    if (!read) return this.changedSince(earlier);
    const [before, now] = [former, this].map(
      (each) => new Map(each.#covered(parseFingerprint(earlier).kinds).files.map((file) => [file.path, file])),
    ) as [Map<string, ProjectFile>, Map<string, ProjectFile>];
    const added = [...now.keys()].filter((path) => !before.has(path));
    const removed = [...before.keys()].filter((path) => !now.has(path));
    const wasRead = new Set(read);
    const edited = [...before.values()].flatMap((old): Change[] => {
      const file = now.get(old.path) ?? old;
      if (wasRead.has(old) && fileHashOf(file) !== fileHashOf(old)) return [{ kind: 'programFile', id: old.path }];
      if (metadataOf(file) === metadataOf(old)) return [];
      return [{ kind: 'programFile', id: old.path, aspect: file.bytes === old.bytes ? 'mode' : 'size' }];
    });
    return added.length + removed.length > 0 ? [...edited, { kind: 'fileList', id: '', added, removed }] : edited;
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
    return this.#usedFiles(earlier) ?? this.all;
  }

  #usedFiles(earlier: string | undefined): ProjectFile[] | undefined {
    const { names, ranges, kinds } = parseFingerprint(earlier ?? '');
    const covered = this.#covered(kinds);
    return covered.names === names ? filesIn(covered.files, ranges) : undefined;
  }

  readonly #covered = memoize((kinds: string | undefined): { files: ProjectFile[]; names: string } => {
    const listed = kinds?.split(',');
    const ofKinds = this.all.filter((file) => !listed || [undefined, ...listed].includes(kindOf(file)));
    const files = listed?.includes(NO_TESTS) ? ofKinds.filter((file) => !isTest(file)) : ofKinds;
    return { files, names: hashOf(files.map(({ path }) => path)) };
  });

  #hashesOf({ kinds, ranges }: Pick<Fingerprint, 'kinds' | 'ranges'>): Pick<Fingerprint, 'rest' | 'shortHashes'> {
    const key = JSON.stringify([kinds, ranges]);
    if (!this.#hashes.has(key)) {
      const { files } = this.#covered(kinds);
      const [read, hash] = [filesIn(files, ranges), createHash('sha256')];
      for (const file of files) hash.update(`${metadataOf(file)}\n`);
      for (const { sha256 } of read) hash.update(sha256);
      this.#hashes.set(key, {
        rest: hashOf(hash.digest('hex')),
        shortHashes: read.length > NAMED_FILES_MAX ? '' : read.map(shortHashOf).join(''),
      });
    }
    return this.#hashes.get(key)!;
  }
}

const filesIn = (files: readonly ProjectFile[], ranges: Ranges): ProjectFile[] =>
  numbersIn(ranges).flatMap((position) => files[position] ?? []);
