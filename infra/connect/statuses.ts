/** The statuses of jobs and tables, for commands. */
import type { Statuses, StatusesRequest } from '../../services/shennong/status-contract.ts';
import type { ClusterConnection } from './cluster.ts';
import { shennongOf } from './shennong.ts';

const TIMEOUT_MS = 7_000;

export const readStatuses = (connection: ClusterConnection, request: StatusesRequest): Promise<Statuses> =>
  shennongOf(connection).statuses(request, { timeoutMs: TIMEOUT_MS });
