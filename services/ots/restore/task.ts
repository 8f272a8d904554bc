import type { Overrides } from '../core/requests/restore-table.ts';
import type { Work } from '../work/work.ts';
import { OtsWorkError } from '../work-contract.ts';
import type { RestorePoint } from './archive.ts';

/** The stored state of a point-in-time restore of an OTS table. The task's id is the `TableId` of the new table. */
export interface RestoreState {
  readonly source: string;
  readonly target: { readonly id: number; readonly name: string };
  readonly moment: RestorePoint;
  readonly overrides: Overrides;
  /** Lease of the frontend (OTS server) that replays the archive; other frontends skip the steps. Not needed for safety: all replays agree. */
  readonly holder?: { readonly front: string; readonly untilMs: number };
}

/** The result of one step of the restore, which its workflow requests step by step. */
export type Step = Awaited<ReturnType<Work['step']>>;

export const restoreError = (reason: string): OtsWorkError => new OtsWorkError('WorkFailed', reason);

export const restoreTimeOf = ({ moment }: RestoreState): string => new Date(moment.ms).toISOString();

export const finalStepOf = (state: RestoreState): Step => ({
  done: true,
  message: `${state.target.name} has what ${state.source} had at ${restoreTimeOf(state)}`,
});
