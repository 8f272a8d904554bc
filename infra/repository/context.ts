/** What planning and applying have in a worker. The worker may see everything, so each step asks what its caller may. */

import type { Client } from '@temporalio/client';
import type { DayuServices } from '../../activities/dayu/services.ts';
import type { FuxiServices } from '../../activities/fuxi/services.ts';
import type { Database } from '../../services/base/database.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { DEFAULT_GROUP } from '../../services/fuxi/groups-contract.ts';
import type { ApplyRequest } from '../../services/fuxi/repository-contract.ts';
import type { LineageClient } from '../../services/lineage/client.ts';
import type { Principal } from '../../workflows/rights/needs.ts';
import type { WorkerSources } from '../roles/repair-sources.ts';
import { SEE } from '../temporal/workflow-access.ts';
import type { SentJobs } from './sent-jobs.ts';

export interface RepositoryContext {
  request: ApplyRequest;
  sent: SentJobs;
  services: FuxiServices & Pick<DayuServices, 'dayuMaster'>;
  /** Its lineage is the caller's, and its programs include those that are not uploaded yet. */
  sources: WorkerSources & { lineage: Pick<LineageClient, 'publishersOf'> };
  db: Database;
  /** Absent if the caller may do everything. */
  caller: Principal | undefined;
  mayRead(location: string): boolean;
  /** Has the caller's rights, and makes the caller the author of the schedules that it writes. */
  writer: Client;
}

export const groupOf = ({ quotaGroup = DEFAULT_GROUP }: JsonObject): string => String(quotaGroup);

export const maySee = ({ sources }: RepositoryContext, document: object): boolean => !sources.refusal(SEE, document);
