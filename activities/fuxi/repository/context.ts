import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { DEFAULT_GROUP } from '../../../services/fuxi/groups-contract.ts';
import type { JobResult } from '../../../services/fuxi/progress-contract.ts';
import type { ApplyRequest, Revision } from '../../../services/fuxi/repository-contract.ts';
import type { LineageClient } from '../../../services/lineage/client.ts';
import type { StoredSchedule } from '../../../services/repair/core/job-history.ts';
import type { PlannerSources } from '../repair/sources.ts';
import type { FuxiServices } from '../services.ts';
import type { SentJobs } from './sent-jobs.ts';

export interface AppliedSchedule extends Pick<StoredSchedule, 'name' | 'document'> {
  /** The commit that has applied it, if a repository has. */
  revision: Revision | undefined;
  /** The gate has paused it, because its key was revoked. The next apply takes it over. */
  awaitsApply: boolean;
  /** Its parameters over time, if it got this document now. */
  timelineWith(document: JsonObject): StoredSchedule['timeline'];
}

/** The port to what is applied in Temporal and Dayu. `infra/repository/applied.ts` implements it. */
export interface Applied<Schedule> {
  /** All schedules of jobs. Temporal's list lags, so those with these names are also looked up. */
  schedules(names: readonly string[]): Promise<Schedule[]>;
  /** The document of a pipeline that has no schedule, with its current version. */
  pipeline(name: string): Promise<JsonObject | undefined>;
  resultOf(workflowId: string): Promise<JobResult>;
  isOwnWorkflowType(type: string): boolean;
}

export interface RepositoryCaller {
  cluster: string;
  may(operation: string, resource: string): boolean;
  /** Its jobs need rights on their quota groups and their data. */
  areJobsChecked: boolean;
  isAdministrator: boolean;
}

export interface RepositoryContext<Schedule extends AppliedSchedule = AppliedSchedule> {
  request: ApplyRequest;
  sent: SentJobs;
  services: FuxiServices;
  /** Its lineage is the caller's, and its programs include those that are not uploaded yet. */
  sources: PlannerSources & { lineage: Pick<LineageClient, 'publishersOf'> };
  applied: Applied<Schedule>;
  /** Absent if the caller may do everything. */
  caller: RepositoryCaller | undefined;
  mayRead(location: string): boolean;
  /** A key that can only plan gets the plan of someone who may read, but no value of a row. */
  mayReadRows(location: string): boolean;
}

export const groupOf = ({ quotaGroup = DEFAULT_GROUP }: JsonObject): string => String(quotaGroup);

export const maySee = ({ sources }: RepositoryContext, document: object): boolean => !sources.refusal({ kind: 'see' }, document);
