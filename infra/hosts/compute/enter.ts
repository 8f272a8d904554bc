/**
 * A compute host joins anew after each boot, with the token that it keeps. So a disk image with its directory can start any number of hosts, at any
 * address.
 */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { readBootId } from '../../../services/base/boot-id.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { acquireLock } from '../../../services/base/file-lock.ts';
import { newId } from '../../../services/base/ids.ts';
import { retryUntilSuccess } from '../../../services/base/retry-until-success.ts';
import { type Host, type Rejoin, readHost, writeHost } from '../../directory/host-file.ts';
import { removeTree } from '../../directory/remove-tree.ts';
import { callAnyControlHost } from '../../security/hosts/channel.ts';
import { parseInvitation } from '../../security/hosts/invitation.ts';
import { loginOf } from '../../security/hosts/own-keys.ts';
import { VERSION } from '../../version.ts';
import { defaultHostName } from '../host-name.ts';
import { enrol } from '../keys/host-keys.ts';
import { findControlHost } from '../network/find-control-host.ts';
import { addressToward, ownAddresses } from '../preflight.ts';

const RETRY = { firstMs: 500, maxMs: 30_000 };
const LOCK_POLL_MS = 100;

/** Whether the host's admission is its own, and still counts. */
const isAdmitted = ({ isRemoved, rejoin, member }: Host): boolean =>
  !isRemoved && rejoin?.bootId === readBootId() && ownAddresses().includes(member.address);

export const isOfSameCluster = (token: string, other: string): boolean =>
  parseInvitation(token, 'compute').pin === parseInvitation(other, 'compute').pin;

/** At a boot, the systemd unit and a `join` of the machine's start script may both write `host.json`. They take turns. */
export async function lockSettings(dir: string): Promise<AsyncDisposable> {
  const file = join(dir, 'settings.lock');
  while (!(await acquireLock(file)).acquired) await delay(LOCK_POLL_MS);
  return { [Symbol.asyncDispose]: () => rm(file, { force: true }) };
}

/** What `join` was given. */
export type JoinOptions = Omit<Rejoin, 'bootId'>;

type Unadmitted = Pick<Host, 'layout' | 'program' | 'variables' | 'monitoring'> & { rejoin: JoinOptions };

/** Joins with new keys, and writes `host.json`. No agent may run meanwhile. */
export async function enterAsCompute(host: Unadmitted, server: string, address: string): Promise<Host> {
  const { layout, program, variables, monitoring, rejoin } = host;
  const before = readHost(layout.dir);
  // If this fails, the next start must not rely on the keys that are removed now.
  if (before) await writeHost({ ...before, isRemoved: true });
  await removeTree(join(layout.dir, 'machine'));
  const name = rejoin.name ?? defaultHostName();
  const applicant = { id: newId(), name, isNameFixed: false, address, rack: rejoin.rack, version: VERSION, clockMs: Date.now() };
  const admission = await enrol({ layout, server, token: rejoin.token, applicant, kind: 'compute' });
  // The caches of a node are valid only in their cluster.
  const keptNode = before?.rejoin && isOfSameCluster(before.rejoin.token, rejoin.token) ? admission.member.name : undefined;
  const nodes = await readdir(join(layout.dir, 'nodes')).catch(() => []);
  for (const node of nodes) if (node !== keptNode) await removeTree(layout.nodeDirectory(node));
  const entered = {
    layout,
    program,
    variables,
    monitoring,
    ...admission,
    joinedThrough: server,
    rejoin: { ...rejoin, bootId: readBootId() },
  };
  await writeHost(entered);
  return entered;
}

/** For the agent's parent: joins if the host must, and tries until that works or `signal` aborts. */
export async function ensureAdmitted(dir: string, signal: AbortSignal, say: (text: string) => void): Promise<void> {
  let said: string | undefined;
  const enter = async (): Promise<void> => {
    await using _ = await lockSettings(dir);
    // A repeated `join` may have brought a new token.
    const host = readHost(dir)!;
    const { rejoin, control, member } = host;
    if (!rejoin || isAdmitted(host)) return;
    const server = await findControlHost([rejoin.target, ...control.map(({ address }) => address)].join(','));
    const address = ownAddresses().includes(member.address) ? member.address : await addressToward(server);
    const entered = await enterAsCompute({ ...host, rejoin }, server, address);
    say(`joined as the compute host ${entered.member.name}`);
  };
  const onFailure = (error: unknown): void => {
    if (messageOf(error) !== said) say(`feitian: this compute host can't join, and keeps trying: ${messageOf(error)}`);
    said = messageOf(error);
  };
  await retryUntilSuccess(enter, { signal, backoff: RETRY, onFailure });
}

/** Has the cluster forget this host at once. If no control host answers, it does so by itself later. */
export async function depart(host: Host): Promise<void> {
  await writeHost({ ...host, isRemoved: true });
  const { pin, login } = await loginOf(host);
  const addresses = host.control.map(({ address }) => address);
  await callAnyControlHost(addresses, pin, (server) => server.depart(login));
}
