/**
 * Decides which files of FEITIAN_CHECKPOINT form a complete state. No trainer says when it has finished writing, so that is observed:
 *
 * - The directory is *quiet* if no file is open for writing and none has changed for a while. All its files are then a state.
 * - A program that was killed, or that never pauses, gives no such time. Only its renames show what is complete.
 *
 * Logs grow all the time, and no program goes on from one. So they never hold up a state, and are saved as they happen to be.
 */

import { bytesOfFiles } from '../../files-contract.ts';

export interface SeenFile {
  /** A relative path. */
  name: string;
  /** Changes with the content. */
  identity: string;
  size: number;
  changedAtMs: number;
  /** The file, or the directory above it, that has got its name after the last write. */
  renamed?: { name: string; atMs: number } | undefined;
  /** Whether a process has it open for writing. Unknown if it has changed since that was looked up, and where the system does not tell. */
  isOpen?: boolean | undefined;
}

/** The files of the last state, by name. */
export type LastState = ReadonlyMap<string, SeenFile>;

/** Longer than the pause between two files of one checkpoint, and shorter than that between two checkpoints. */
export const QUIET_MS = 2_000;
/** For a checkpoint that is smaller than the last. Its program may be pausing, or be slow to exit after a failed write. */
const INCOMPLETE_QUIET_MS = 60_000;

/** A smaller file may well shrink, as the text of a number does. */
const COMPARED_BYTES_MIN = 4_096;

const LOG = /\.(log|out|err|csv|tsv|jsonl|wandb)$|tfevents|(^|\/)logs?[./_-]/;

export const isLog = ({ name, renamed }: SeenFile): boolean => !renamed && LOG.test(name);
export const topNameOf = (name: string): string => name.split('/', 1)[0]!;

const isSaved = (file: SeenFile, saved: LastState): boolean => saved.get(file.name)?.identity === file.identity;
export const unsavedOf = (files: readonly SeenFile[], saved: LastState): SeenFile[] => files.filter((file) => !isSaved(file, saved));

/** @param quietMs the time since a file other than a log has changed, or was seen open */
export function quietState(files: readonly SeenFile[], saved: LastState, quietMs: number): SeenFile[] | undefined {
  const isComplete = (file: SeenFile): boolean => isSaved(file, saved) || !(file.isOpen ?? !file.renamed);
  if (quietMs < QUIET_MS || !files.every((file) => isLog(file) || isComplete(file))) return undefined;
  return quietMs < INCOMPLETE_QUIET_MS && hasShrunk(files, saved) ? undefined : files.filter(isComplete);
}

/** Whether a file that was written in place has lost a tenth of its size, or a new directory such as `step-20` has less than `step-10`. */
function hasShrunk(files: readonly SeenFile[], saved: LastState): boolean {
  const below = (all: Iterable<SeenFile>, directory: string): SeenFile[] =>
    [...all].filter(({ name }) => name.startsWith(directory) && !LOG.test(name));
  const isLess = (now: SeenFile[], before: SeenFile[]): boolean =>
    now.length < before.length || (bytesOfFiles(before) >= COMPARED_BYTES_MIN && bytesOfFiles(now) < 0.9 * bytesOfFiles(before));
  const withoutNumbers = (name: string): string => name.replace(/\d+/g, '0');
  const written = unsavedOf(files, saved).filter((file) => !file.renamed && !isLog(file));
  const earlier = new Set([...saved.keys()].flatMap(directoriesOf));
  const added = new Set(written.flatMap(({ name }) => directoriesOf(name)).filter((directory) => !earlier.has(directory)));
  return (
    written.some((file) => saved.has(file.name) && isLess([file], [saved.get(file.name)!])) ||
    [...added].some((directory) => {
      const siblings = [...earlier].filter((each) => withoutNumbers(each) === withoutNumbers(directory));
      return siblings.length > 0 && siblings.every((each) => isLess(below(files, directory), below(saved.values(), each)));
    })
  );
}

const directoriesOf = (name: string): string[] => [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index + 1));

/** The state that renames have completed. Undefined if they have added nothing, or if a saved file was changed in place. */
export function renamedState(files: readonly SeenFile[], saved: LastState, isGang: boolean): SeenFile[] | undefined {
  // Ranks compare their states by the names at the top.
  const isRenamed = ({ renamed, isOpen }: SeenFile): boolean => renamed !== undefined && !isOpen && !(isGang && renamed.name.includes('/'));
  const renames = unsavedOf(files, saved).filter(isRenamed);
  if (renames.length === 0) return undefined;
  const lastMs = Math.max(...renames.map(({ renamed }) => renamed!.atMs));
  const isClosedBefore = (file: SeenFile): boolean => file.isOpen === false && file.changedAtMs <= lastMs;
  const inPlace = unsavedOf(files, saved).filter((file) => !isRenamed(file));
  // A program that has closed its files, and then renamed one, has finished them all.
  const areFinished = !isGang && inPlace.every((file) => isLog(file) || isClosedBefore(file));
  if (!areFinished && inPlace.some((file) => saved.has(file.name) && !isLog(file))) return undefined;
  return files.filter((file) => !inPlace.includes(file) || (!isGang && file.isOpen === false && (areFinished || isLog(file))));
}
