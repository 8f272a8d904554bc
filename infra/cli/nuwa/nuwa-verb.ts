/** How the `feitian nuwa` commands reach a Raft group of Nuwa servers: that of the local cluster, or any other by its addresses. */

import { type Command, Option } from 'commander';
import { hasCode, messageOf, tryOr } from '../../../services/base/errors.ts';
import { silentLogger } from '../../../services/base/log.ts';
import type { KuafuClient } from '../../../services/kuafu/contract.ts';
import type { Identity } from '../../../services/kuafu/guard-contract.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { readClusterFile } from '../../connect/cluster.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { asAddress, withDirectRpc } from '../../connect/nuwa-servers.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { commandCertificate } from '../../security/command-tls.ts';
import { UsageError } from '../../terminal/action.ts';
import { answerOn, type VerbOptions } from '../../terminal/answer.ts';
import { readInput } from '../../terminal/read-input.ts';
import { withWaitNotice } from '../../terminal/wait-notice.ts';
import { asText } from '../shared/as-text.ts';
import { type Verb, verb } from '../shared/verb.ts';

export interface NuwaOptions extends VerbOptions {
  nuwa?: string;
}

/** Defines a command that talks to a Nuwa group. */
export function nuwaVerb(parent: Command, usage: string, description: string, ...examples: string[]): Verb {
  return verb(parent, usage, description, ...examples).addOption(
    new Option('--nuwa <host:port,…>', 'use these Nuwa servers instead of those of the local cluster').env('FEITIAN_NUWA'),
  );
}

export interface Group {
  cluster: string;
  /** Each is `tcp://host:port` or `tls://host:port`. */
  addresses: string[];
  identity: Identity | undefined;
}

export async function groupOf({ dir, nuwa }: NuwaOptions): Promise<Group> {
  if (nuwa === undefined) {
    const known = await readClusterFile(dir).catch((error: unknown) => {
      throw hasCode(error, 'NotRunning')
        ? new Error(`${messageOf(error)}, or give the servers of a group with --nuwa`, { cause: error })
        : error;
    });
    const addresses = known.nuwa.kuafu.map((address) => asAddress(address));
    return { cluster: known.name, addresses, identity: await commandIdentity(known) };
  }
  const given = nuwa.split(',').filter((part) => part.trim() !== '');
  const wrong = given.find((part) => !/^((tcp|tls):\/\/)?[^/\s]+:\d{1,5}$/.test(part.trim()));
  if (given.length === 0 || wrong !== undefined) throw new UsageError(`--nuwa ${nuwa} is not a list of host:port, separated by commas`);
  const localCluster = await readClusterFile(dir).catch(() => undefined);
  return {
    cluster: process.env.FEITIAN_CLUSTER || localCluster?.name || 'local',
    addresses: given.map((part) => asAddress(part.trim(), schemeOf(localCluster))),
    identity: await commandIdentity(localCluster),
  };
}

/** The default scheme for addresses: TLS if there is a certificate. */
export const schemeOf = (cluster: Pick<ClusterInfo, 'tls'> | undefined): 'tcp' | 'tls' => (commandCertificate(cluster) ? 'tls' : 'tcp');

/** A group with a leader answers at once. An election takes seconds. */
const CONNECT_MS_MAX = 10_000;

/** Connects to the group, runs `use`, and ends the session. */
export async function withNuwa<T>(
  options: NuwaOptions,
  use: (nuwa: NuwaClient) => Promise<T>,
  session: { ttlMs?: number } = {},
): Promise<T> {
  const { cluster, addresses, identity } = await groupOf(options);
  const { connectNuwa } = await import('../../../services/nuwa/client.ts');
  const connecting = connectNuwa({
    addresses,
    cluster,
    creator: 'feitian',
    identity,
    timeoutMs: CONNECT_MS_MAX,
    log: silentLogger,
    ...(session.ttlMs === undefined ? {} : { ttlMs: session.ttlMs }),
  });
  try {
    const nuwa = await withWaitNotice(`for Nuwa at ${addresses.join(', ')}`, connecting);
    try {
      return await use(nuwa);
    } finally {
      await nuwa.close();
    }
  } catch (error) {
    throw withHint(error, options);
  }
}

/** Adds a hint for --nuwa: the usual one, `feitian status`, would show the local cluster, which has nothing to do with this group. */
function withHint(error: unknown, { nuwa }: NuwaOptions): unknown {
  if (nuwa === undefined || !hasCode(error, 'Unavailable', 'DeadlineExceeded')) return error;
  return new Error(`${messageOf(error)} (see which of its servers answer with: feitian nuwa status --nuwa ${nuwa})`, { cause: error });
}

/** Runs `use` with a client that can call each server by its address. */
export async function withServers<T>(options: NuwaOptions, use: (kuafu: KuafuClient, addresses: string[]) => Promise<T>): Promise<T> {
  const { addresses, identity } = await groupOf(options);
  return await withDirectRpc(identity, (kuafu) => use(kuafu, addresses));
}

/** Wraps a command that needs a Nuwa session to read or change the tree. */
export const onNuwa = answerOn<NuwaClient, NuwaOptions>(withNuwa);

/** Wraps a command that calls individual Nuwa servers. */
export const onServers = answerOn<{ kuafu: KuafuClient; addresses: string[] }, NuwaOptions>((options, use) =>
  withServers(options, (kuafu, addresses) => use({ kuafu, addresses })),
);

/** `ls` prints a node with children as `a/`, so accept `/a/` for `/a`. The servers refuse other invalid paths. */
export const nodePath = (path: string): string => (path.length > 1 && path.endsWith('/') ? path.slice(0, -1) : path);

/** Reads the value for a node from the argument, from standard input (`-`) or from a file. */
export async function readValue(value: string | undefined, file: string | undefined): Promise<Uint8Array | undefined> {
  if (value !== undefined && file !== undefined) throw new UsageError('give the value, or --file, not both');
  if (file !== undefined) return await readInput(file);
  if (value === '-') return await readInput(value);
  return value === undefined ? undefined : Buffer.from(value);
}

/** Returns the value as JSON if it is JSON, else as text, else as base64. */
export function valueAsJson(value: Uint8Array): { value: unknown } | { base64: string } {
  const text = asText(value);
  if (text === undefined) return { base64: Buffer.from(value).toString('base64') };
  return tryOr(() => ({ value: JSON.parse(text) }), { value: text });
}
