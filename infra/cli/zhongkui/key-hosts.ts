/** What differs for `feitian key` in a cluster of hosts, whose control hosts share one directory of keys. */
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { messageOf } from '../../../services/base/errors.ts';
import type { KeyDirectory } from '../../../services/zhongkui/client.ts';
import { LOGIN_FILE } from '../../directory/find-cluster.ts';
import { controlOf, type Host, readHost } from '../../directory/host-file.ts';
import { authorityOf } from '../../hosts/keys/issue-certificates.ts';
import { ISSUER_OVERLAP_MS_MIN } from '../../hosts/keys/issue-tokens.ts';
import { pullHostKeys } from '../../security/hosts/command-keys.ts';
import { areKeysShared, withKeysLock } from '../../security/keys-lock.ts';
import { say, UsageError } from '../../terminal/action.ts';
import { type ResultWithText, resultWithText } from '../../terminal/answer.ts';
import { formatTime } from '../../terminal/units.ts';
import { trustedKeys } from './issuer-guard.ts';
import { isPath } from './keys.ts';

const BY_HAND = ['join', 'join-token', 'roles'];
const READING = ['list', 'show'];
const USING_KEYS = [...READING, 'create', 'grant', 'take', 'rotate', 'revoke', 'reissue', 'export', 'invite'];

/** Runs before each verb: fetches the latest keys on a control host, and refuses to work on keys that this computer doesn't have. */
export async function prepareKeys(command: Command): Promise<void> {
  const [name, [who = ''], { dir, out, as: delegator }] = [command.name(), command.args, command.opts()];
  if (![...BY_HAND, ...USING_KEYS].includes(name)) return;
  const host = readHost(dir);
  if (!host && !existsSync(join(dir, LOGIN_FILE))) return;
  if (BY_HAND.includes(name))
    throw new UsageError('the hosts of this cluster get their keys by themselves; to add one, see: feitian token');
  if (host && controlOf(host))
    return await pullHostKeys(host).catch((error: unknown) => {
      if (!READING.includes(name)) throw error;
      say(`feitian: this host's copy may be outdated: ${messageOf(error)}`);
    });
  const usesOwnFiles = name === 'show' || (name === 'create' && out) || (isPath(who) && (delegator || name === 'take'));
  if (!usesOwnFiles) throw new UsageError("only the control hosts have the cluster's keys; run this on one of them");
}

export function assertIssuerOverlap(keys: KeyDirectory, overlapMs: number): void {
  if (areKeysShared(keys.path) && overlapMs < ISSUER_OVERLAP_MS_MIN)
    throw new UsageError('the hosts need time to renew their tokens, so give an --overlap of at least 5m');
}

/** Even --force must not end the agents' tokens, since replacing the issuer needs them. */
export async function assertHostsSurvive(keys: KeyDirectory, revoked: string, nowMs: number): Promise<void> {
  const issuer = areKeysShared(keys.path) && (await trustedKeys(keys)).find(({ fingerprint }) => fingerprint === revoked);
  if (issuer && (issuer.untilMs === undefined || nowMs < (await stat(keys.trustFile)).mtimeMs + ISSUER_OVERLAP_MS_MIN))
    throw new Error(
      `the hosts still depend on the issuer's key ${revoked}. It ends 5 minutes after: feitian key rotate issuer --overlap 5m`,
    );
}

export async function rotateAuthority(host: Host, overlapMs: number | undefined): Promise<ResultWithText> {
  if (overlapMs !== undefined) throw new UsageError("the overlap of the authority's roots is fixed");
  const { signsFromMs } = await withKeysLock(host.layout.keys, async () => (await authorityOf(host)).rotate());
  const text = `authority: a new root signs from ${formatTime(signsFromMs)}, and the old one is trusted for 25 hours after that`;
  return resultWithText(text, { name: 'authority', signsFromMs });
}
