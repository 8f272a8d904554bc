import type { Overrides } from '../core/requests/restore-table.ts';
import type { Work } from '../work/work.ts';
import { OtsWorkError } from '../work-contract.ts';
import type { RestorePoint } from './archive.ts';

/** The state of a task of the kind `restore`. Its id is the `TableId` of the new table. */
export interface RestoreState {
  readonly source: string;
  readonly target: { readonly id: number; readonly name: string };
  readonly moment: RestorePoint;
  readonly overrides: Overrides;
  /** Lease of the frontend that replays the archive. Other frontends skip the steps. This only saves work: all replays give the same items. */
  readonly holder?: { readonly front: string; readonly untilMs: number };
}

export type Step = Awaited<ReturnType<Work['step']>>;

export const failed = (reason: string): OtsWorkError => new OtsWorkError('WorkFailed', reason);

export const timeOf = ({ moment }: RestoreState): string => new Date(moment.ms).toISOString();

export const doneWith = (state: RestoreState): Step => ({
  done: true,
  message: `${state.target.name} has what ${state.source} had at ${timeOf(state)}`,
});
