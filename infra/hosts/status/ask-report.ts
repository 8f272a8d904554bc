import { hasCode, messageOf } from '../../../services/base/errors.ts';
import { pause } from '../../../services/base/pause.ts';
import { agentAddress } from '../../../services/hosts/client.ts';
import { type ClusterReport, hostStatusService, PROBE_MS } from '../../../services/hosts/status-contract.ts';
import type { KuafuClient, ServiceClient } from '../../../services/kuafu/contract.ts';

type Agent = ServiceClient<typeof hostStatusService>;

/** A healthy cluster answers before the next control host is asked. */
const HEDGE_MS = 500;
/** A report has two rounds of probes. */
const REPORT_MS = 2 * PROBE_MS + 2_000;

/** After 30 seconds without Nuwa, an agent can't know which keys are revoked, and refuses all of them. */
const isWithoutNuwa = (error: unknown): boolean => hasCode(error, 'Unauthenticated') && error.details.cause === 'RevocationsStale';
export const isKeyRefused = (error: unknown): boolean => hasCode(error, 'Unauthenticated', 'PermissionDenied') && !isWithoutNuwa(error);

export class NoControlHost extends Error {
  /** The addresses of the agents that run, but reach no majority in Nuwa. */
  readonly withoutNuwa: string[];

  constructor(addresses: readonly string[], errors: readonly unknown[]) {
    super(`no control host answers (${addresses.join(', ')}): ${messageOf(errors[0])}`);
    this.withoutNuwa = addresses.filter((_, index) => isWithoutNuwa(errors[index]));
  }
}

export const statusClientOf = (kuafu: KuafuClient, address: string): Agent => kuafu.service(hostStatusService, agentAddress({ address }));

/** Asks the control hosts at these IP addresses how the cluster is now. Needs no Nuwa. Fails if none answers. */
export async function askReport(kuafu: KuafuClient, addresses: readonly string[]): Promise<ClusterReport> {
  const upCount = ({ hosts }: ClusterReport): number => hosts.filter(({ state }) => state !== 'down').length;
  const reports = await askControlHosts(
    addresses,
    (address, signal) => statusClientOf(kuafu, address).report({}, { timeoutMs: REPORT_MS, signal }),
    ({ isAvailable }) => isAvailable,
  );
  return reports.sort((a, b) => upCount(b) - upCount(a))[0]!;
}

/** Why the host must not stop now. Empty if it may. */
export const stopRisksOf = ({ hosts }: ClusterReport, name: string): string[] =>
  hosts.find((host) => host.name === name)?.stopRisks ?? [`${name} is not a known host`];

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
  throw errors.find(isKeyRefused) ?? new NoControlHost(addresses, errors);
}
