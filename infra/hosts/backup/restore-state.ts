/** The progress of `init --restore`, in the directory `restoring`. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../../services/base/errno.ts';
import { replaceFile } from '../../../services/base/replace-file.ts';
import { RESTORING_DIR } from '../../directory/restored-file.ts';
import type { PausedWork } from '../../temporal/paused-work.ts';

export interface RestoredWork extends PausedWork {
  /** Describes each thing that the new cluster lacks. */
  notMoved: string[];
}

export interface RestoreState {
  /** The backup's id. A repeated command continues with it, even if the store has a newer one by then. */
  set: string;
  done: string[];
  work?: RestoredWork;
}

const fileOf = (dir: string): string => join(dir, RESTORING_DIR, 'state.json');

export const readRestoreState = (dir: string): Promise<RestoreState | undefined> =>
  readFile(fileOf(dir), 'utf8').then(JSON.parse, ignoreErrno('ENOENT'));

export const writeRestoreState = (dir: string, state: RestoreState): Promise<void> => replaceFile(fileOf(dir), JSON.stringify(state));
