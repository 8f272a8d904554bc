/**
 * Leader election among FuxiMasters. Standbys health-check the leader twice a second, and take over when it does not answer. With Nuwa's own
 * election, a killed leader would stay leader until its session expires, and no containers would be granted for those 5 s.
 * The node `/fuxi/epoch` in Nuwa names the leader. Its version is the epoch: it increases with each leader, and only one of several candidates can
 * set it. The epoch is a fencing token: each container id and each grant carries it, and TaskMasters reject grants of an earlier epoch. So a
 * suspended leader that has not noticed its replacement can do no harm.
 */

import type { Clock } from '../../base/clock.ts';
import { hasCode, ignoreCodes, tryOr } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import type { KuafuClient } from '../../kuafu/contract.ts';
import { reflectionService } from '../../kuafu/reflection-contract.ts';
import { ensureNode } from '../../nuwa/client.ts';
import { type NuwaClient, type NuwaNode, SERVICES_PATH } from '../../nuwa/contract.ts';
import { FUXI_MASTER_SERVICE } from '../contract.ts';

export const EPOCH_PATH = '/fuxi/epoch';
const OUTAGE = ['Unavailable', 'DeadlineExceeded', 'Overloaded', 'NoSession'];
const HEALTH_CHECK_INTERVAL_MS = 500;
const ANSWER_MS_MAX = 1_000;
/** A check over TLS may need a handshake, which a busy leader does not finish in a second. */
const TLS_ANSWER_MS_MAX = 5_000;
/** A live leader is replaced if this many health checks find it not registered in Nuwa, where clients look for it. Registering takes milliseconds. */
const UNREGISTERED_CHECKS_MAX = 10;

export interface CandidateOptions {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  /** The address of this FuxiMaster for Kuafu calls. */
  address: string;
  clock: Clock;
  log: Logger;
  signal: AbortSignal;
  /** Called once if another FuxiMaster is the leader. */
  onStandby(leader: string): void;
}

/** Waits until this FuxiMaster leads. @returns its epoch, or undefined if the signal aborted */
export async function becomeLeader({
  nuwa,
  address,
  clock,
  log,
  signal,
  onStandby,
  ...options
}: CandidateOptions): Promise<number | undefined> {
  const value = Buffer.from(JSON.stringify({ address, pid: process.pid }));
  let isStandby = false;
  for (let unregistered = 0; !signal.aborted; ) {
    const node = await currentEpoch(nuwa, signal);
    if (!node) break;
    const leader = addressIn(node);
    if (leader !== undefined && leader !== address && (await isServing(options.kuafu, leader))) {
      unregistered = (await isRegistered(nuwa, leader)) ? 0 : unregistered + 1;
      if (unregistered < UNREGISTERED_CHECKS_MAX) {
        if (!isStandby) {
          log.info({ leader }, 'fuxi-master.standby');
          onStandby(leader);
        }
        isStandby = true;
        await pause(HEALTH_CHECK_INTERVAL_MS, signal, { clock });
        continue;
      }
    }
    try {
      return (await nuwa.set(EPOCH_PATH, value, { version: node.version })).version;
    } catch (error) {
      if (!hasCode(error, 'BadVersion', ...OUTAGE)) throw error; // BadVersion: another candidate was faster
    }
  }
  return undefined;
}

/** Resolves when another FuxiMaster leads, or the signal aborts. */
export async function untilDeposed(nuwa: NuwaClient, epoch: number, signal: AbortSignal): Promise<void> {
  for await (const update of nuwa.follow(EPOCH_PATH, { signal })) {
    const version = update.kind === 'snapshot' ? update.nodes[0]?.version : (await currentEpoch(nuwa, signal))?.version;
    if (version !== undefined && version > epoch) return;
  }
}

/** Waits out an outage of Nuwa, because an error would end the process with its other roles. @returns undefined if the signal aborted */
async function currentEpoch(nuwa: NuwaClient, signal: AbortSignal): Promise<NuwaNode | undefined> {
  while (!signal.aborted)
    try {
      const node = await nuwa.get(EPOCH_PATH).catch(ignoreCodes('NoNode'));
      if (node) return node;
      await ensureNode(nuwa, EPOCH_PATH);
    } catch (error) {
      if (!hasCode(error, ...OUTAGE)) throw error;
      await pause(HEALTH_CHECK_INTERVAL_MS, signal);
    }
  return undefined;
}

function addressIn({ value }: NuwaNode): string | undefined {
  return tryOr(() => (JSON.parse(Buffer.from(value).toString()) as { address?: string }).address, undefined);
}

async function isServing(kuafu: KuafuClient, address: string): Promise<boolean> {
  return kuafu
    .service(reflectionService, address)
    .health({}, { timeoutMs: address.startsWith('tls://') ? TLS_ANSWER_MS_MAX : ANSWER_MS_MAX })
    .then(
      ({ services }) => services[FUXI_MASTER_SERVICE] === 'serving',
      () => false,
    );
}

async function isRegistered(nuwa: NuwaClient, address: string): Promise<boolean> {
  const { children } = await nuwa.list(`${SERVICES_PATH}/${FUXI_MASTER_SERVICE}`).catch(() => ({ children: [] }));
  return children.some((child) => addressIn(child) === address);
}
