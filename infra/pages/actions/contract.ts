import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { Query, Viewer } from '../contract.ts';
import type { Content } from '../html.ts';

/** Who has pressed a button. The client has that person's rights, and its changes go to the audit log. */
export interface Actor extends Viewer {
  /** Undefined without a login. */
  user: string | undefined;
  /** Throws, and records the refusal, unless the person may control this job. Temporal can't tell the copy of a job from a new one. */
  assertMayControl(what: string, document: JsonObject): void;
}

export interface Proposal {
  /** What will happen. */
  content: Content;
  /** Absent if there is nothing to do. */
  confirmation?: {
    label: string;
    /** All that the effect depends on. If it differs at the confirmation, the person is asked again. */
    basis: unknown;
    /** `requestId` is the same for each click on one button. @returns the page to show next */
    carryOut(requestId: string): Promise<string>;
  };
}

export interface Dialog {
  title: string;
  /** The fields that the person can change. */
  inputs?: Content;
  /** Changes no job and no data. */
  propose(): Promise<Proposal>;
}

/** Unlike the parameters of an address, `fields` can be empty. */
export type Action = (actor: Actor, fields: Query) => Promise<Dialog>;

export type ActionName = 'retry' | 'cancel' | 'run' | 'repair' | 'diff' | 'promote' | 'undo';
