import { withHeartbeats } from '../heartbeats.ts';
import type { OdpsServices } from './services.ts';

const ROUND_MS_MAX = 1_800_000;

export const createCompactTable =
  ({ odps }: OdpsServices) =>
  (request: { table: string }): Promise<{ files: number }> =>
    withHeartbeats(() => odps.compact(request, { timeoutMs: ROUND_MS_MAX }));
