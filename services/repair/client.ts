import type { CallOptions, KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { SHENNONG_SERVICE } from '../shennong/contract.ts';
import { type JobPeriods, type PeriodsRequest, statesService } from './contract.ts';

export type StatesClient = ServiceClient<typeof statesService>;

/** The timeout is long because lineage lists the input files of every record. */
const PERIODS_TIMEOUT_MS = 300_000;

export const statesClient = (kuafu: KuafuClient, cluster: string): StatesClient =>
  kuafu.service(statesService, `nuwa://${cluster}/${SHENNONG_SERVICE}/`);

/** Asks for all periods of the range, in as many calls as that takes. */
export async function readJobPeriods(
  states: StatesClient,
  request: PeriodsRequest,
  { signal }: Pick<CallOptions, 'signal'> = {},
): Promise<JobPeriods> {
  const options = { timeoutMs: PERIODS_TIMEOUT_MS, ...(signal && { signal }) };
  let all = await states.periodsOfJob(request, options);
  while (all.next !== undefined) {
    const more = await states.periodsOfJob({ ...request, startAt: all.next }, options);
    all = { ...more, periods: all.periods.concat(more.periods), records: all.records.concat(more.records) };
  }
  return all;
}
