/** The gate writes the proved caller into a header of each workflow that it lets start. A workflow without one was started by the cluster. */
import type { Activities } from '../../activities/index.ts';
import { unversionedName } from '../../services/fuxi/activities-contract.ts';
import type { Capability } from '../../services/zhongkui/contract.ts';

export const STAMP_HEADER = 'feitian-caller';

/** It holds no credential, because everybody who may see the workflow can read it. */
export interface Stamp {
  /** Such as `user/ann`. */
  name: string;
  /** For an access key, whose current rights are looked up at each check. */
  accessKeyId?: string;
  /** For a Zhongkui identity: its rights at the start, and the keys and tokens whose revocation ends them. */
  grant?: { capabilities: readonly Capability[]; revocableBy: readonly string[] };
  /** Only rights that this team has too count, because the team's code has written the input. */
  withinTeam?: string;
  /** The cluster has written the input, as for the build of an app, so it may name the cluster's own files. */
  isComposed?: true;
}

/** Other activities don't get the stamp, because it would be stored in the history for each. They fail if they ask for the caller. */
const CHECKING_ACTIVITIES: readonly string[] = [
  'planJob',
  'planDeferredTask',
  'planQueries',
  'planFailureTasks',
  'beginDatabase',
  'stageDatabase',
  'findInferredTypes',
  'forecastJob',
  'admitPromotion',
  'planBackfill',
  'planFetch',
  'registerSource',
  'planDiff',
  'planUndo',
  'checkAfter',
  'planQuery',
  'planPurge',
  'planProbes',
  'planApply',
  'planTrials',
  'beginApply',
  'writeSchedules',
  'planApplyRepair',
  'readStates',
  'prepareRerun',
] satisfies (keyof Activities)[];

/** Other names of these, which only jobs of the last release use (infra/last-release/activities.ts). */
const ALIAS = /^(plan(Table|Connected|Image)Job|planConnectedTask|findOddTypesV2)$/;

export const getsStamp = (activityType: string): boolean =>
  CHECKING_ACTIVITIES.includes(unversionedName(activityType)) || ALIAS.test(activityType);
