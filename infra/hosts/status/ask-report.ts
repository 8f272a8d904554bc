import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { pause } from '../../../services/base/pause.ts';
import { agentAddress } from '../../../services/hosts/client.ts';
import { type ClusterReport, type HostReport, hostStatusService, PROBE_MS } from '../../../services/hosts/status-contract.ts';
import type { KuafuClient, ServiceClient } from '../../../services/kuafu/contract.ts';

type Agent = ServiceClient<typeof hostStatusService>;

/** A healthy cluster answers before the next control host is asked. */
const HEDGE_MS = 500;
/** A report has two rounds of probes. */
const REPORT_MS = 2 * PROBE_MS + 2_000;

export const isKeyRefused = (error: unknown): boolean => hasCode(error, 'Unauthenticated', 'PermissionDenied');

export const statusClientOf = (kuafu: KuafuClient, address: string): Agent => kuafu.service(hostStatusService, agentAddress({ address }));

/** Asks the control hosts at these IP addresses how the cluster is now. Needs no Nuwa. Fails if none answers. */
export async function askReport(kuafu: KuafuClient, addresses: readonly string[]): Promise<ClusterReport> {
  const controlOf = (hosts: HostReport[]): HostReport[] => hosts.filter(({ isControl }) => isControl);
  const upCount = (hosts: HostReport[]): number => hosts.filter(({ state }) => state !== 'down').length;
  const reports = await askControlHosts(
    addresses,
    (address, signal) => statusClientOf(kuafu, address).report({}, { timeoutMs: REPORT_MS, signal }),
    ({ isAvailable, hosts }) => isAvailable || 2 * upCount(controlOf(hosts)) > controlOf(hosts).length,
  );
  return reports.sort((a, b) => upCount(b.hosts) - upCount(a.hosts))[0]!;
}

/** Returns the first final answer, or else all answers: a host that is cut off from the others must not speak for the cluster. */
export async function askControlHosts<T>(
  addresses: readonly string[],
  ask: (address: string, signal: AbortSignal) => Promise<T>,
  isFinal: (answer: T) => boolean,
): Promise<T[]> {
  const done = new AbortController();
  const results = await Promise.allSettled(
    addresses.map(async (address, index) => {
      await pause(index * HEDGE_MS, done.signal);
      done.signal.throwIfAborted();
      const answer = await ask(address, done.signal);
      if (isFinal(answer)) done.abort();
      return answer;
    }),
  );
  const answers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  if (answers.length > 0) return done.signal.aborted ? answers.filter(isFinal) : answers;
  const errors = results.map((result) => (result as PromiseRejectedResult).reason);
  throw errors.find(isKeyRefused) ?? new Error(`no control host answers (${addresses.join(', ')}): ${messageOf(errors[0])}`);
}
