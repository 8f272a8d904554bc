/** Who runs a command. */
import { userInfo } from 'node:os';
import { resolve } from 'node:path';
import { tryOr } from '../../services/base/errors.ts';
import { NO_USER, userOfIdentity } from '../../services/fuxi/core/document/job-user.ts';
import { teamOf } from '../../services/zhongkui/core/ownership.ts';
import { ADMIN } from '../../services/zhongkui/key-directory.ts';
import { type HeldIdentity, openIdentity } from '../../services/zhongkui/keys/identity-file.ts';
import { type ClusterInfo, readClusterInfo } from '../directory/cluster-file.ts';
import { commandKey } from './identity.ts';

export interface Caller {
  /** The name to record: that of the caller's own key, or else of their account, because the administrator's key is shared. */
  user: string;
  team?: string | undefined;
  /** Undefined if no key is in use. */
  identity?: HeldIdentity;
}

/** Throws if the key in FEITIAN_IDENTITY is unusable. One that cluster.json names may be closed to this account. */
export async function callerOf(cluster: Pick<ClusterInfo, 'admin'> | undefined): Promise<Caller> {
  const { file, isGiven } = commandKey(cluster);
  const opening = file ? openIdentity(resolve(file), { watch: false }) : undefined;
  const identity = await (isGiven ? opening : opening?.catch(() => undefined));
  if (!identity) return { user: accountName() };
  const { name, capabilities } = identity.grant;
  const user = userOfIdentity(name);
  const isOwnKey = isGiven || (name.startsWith('user/') && name !== ADMIN);
  return { user: isOwnKey ? user : accountName(), team: teamOf(capabilities), identity };
}

/** For the defaults of a command. A command that needs the cluster or the key reports their problems when it connects. */
export async function callerIn(dir: string): Promise<Caller> {
  const cluster = await readClusterInfo(dir).catch(() => undefined);
  return await callerOf(cluster).catch(() => ({ user: accountName() }));
}

/** Containers and cron jobs often lack the USER variable, and the system may have no name for the user. */
const accountName = (): string => process.env.USER || tryOr(() => userInfo().username, NO_USER);
