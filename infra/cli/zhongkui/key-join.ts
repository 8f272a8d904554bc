import { join } from 'node:path';
import type { Command } from 'commander';
import { silentLogger } from '../../../services/base/log.ts';
import { reflectionService } from '../../../services/kuafu/reflection-contract.ts';
import { openAuthority } from '../../../services/zhongkui/certificates/authority.ts';
import type { HostCertificate } from '../../../services/zhongkui/certificates/host-certificate.ts';
import { type JoinOptions, joinHost } from '../../../services/zhongkui/certificates/join-host.ts';
import { openJoinStore } from '../../../services/zhongkui/certificates/join-store.ts';
import { createJoinToken } from '../../../services/zhongkui/certificates/join-tokens.ts';
import { pinnedTls } from '../../../services/zhongkui/certificates/pinned-tls.ts';
import { authorityFiles } from '../../../services/zhongkui/client.ts';
import { parseJoinToken } from '../../../services/zhongkui/core/join-token.ts';
import { joinService } from '../../../services/zhongkui/join-contract.ts';
import { asAddress } from '../../connect/nuwa-servers.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { ensureLocalCertificate } from '../../security/local-certificate.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { readTextInput } from '../../terminal/read-input.ts';
import { formatMs } from '../../terminal/units.ts';
import { collect, durationOption } from '../shared/arguments.ts';
import { clusterCreatingVerb, verb } from '../shared/verb.ts';

/** `feitian key join-token` and `join`: a one-time token, made on the certificate authority's host, gets a new host its certificate. */
export function registerJoin(key: Command): void {
  verb(
    key,
    'join-token',
    'make a token with which one new host can join, once; run it on the host that has the certificate authority',
    'feitian key join-token --host node-7 --address 10.77.0.7',
    'feitian key join-token --ttl 10m --json',
  )
    .option('--host <name>', 'only this host can use the token; required when a known host joins again (default: any new host)')
    .option(
      '--address <ip>',
      'the addresses that the host may have; repeat the option for several (default: any that no other host has)',
      collect,
    )
    .addOption(durationOption('--ttl <time>', 'validity period, at most 24h', '1h'))
    .option('--authority <directory>', 'directory of the authority, which is the data directory of role zhongkui (default: <dir>/zhongkui)')
    .answer(makeToken);

  clusterCreatingVerb(
    key,
    'join',
    'join this host to the cluster: it gets a key, a certificate and the certificates of the authority',
    'feitian key join --server tls://10.77.0.1:20700 --host node-7 --address 10.77.0.7 < token',
    'FEITIAN_JOIN_TOKEN=… feitian key join --server tls://10.77.0.1:20700 --host node-7 --out /etc/feitian',
    'feitian key join --authority /var/lib/feitian/zhongkui --host m0 --address 10.77.0.1 --out /etc/feitian',
  )
    .option('--server <address>', 'address of role zhongkui, tls://host:port; use tcp:// for a cluster without TLS')
    .option(
      '--authority <directory>',
      'on the host that has the authority, instead of --server: its directory; a new authority is made if it is empty',
    )
    .option('--cluster <name>', 'cluster name for a new authority', 'local')
    .requiredOption('--host <name>', 'name of this host: lower-case letters, digits and dashes')
    .option(
      '--address <ip>',
      'address at which others reach this host; repeat the option for several; 127.0.0.1 and ::1 are always included',
      collect,
    )
    .option('--token-file <file>', 'file with the token (default: FEITIAN_JOIN_TOKEN, or standard input)')
    .option('--out <directory>', 'directory for machine.crt and machine.key (default: <dir>/machine)')
    .addHelpText(
      'after',
      `
The token is not sent over the network, and it identifies the certificate of the authority, so the network between the hosts need not
be trusted. After an interruption, run the same command again on this host, with the same token and --out. With --authority no token
is needed, and running it again changes nothing until the last hours of the certificate.`,
    )
    .answer(joinCluster);
}

interface TokenFlags extends VerbOptions {
  host?: string;
  address?: string[];
  ttl: number;
  authority?: string;
}

async function makeToken({ dir, json, host: machine, address, ttl, authority: given }: TokenFlags): Promise<void> {
  const files = authorityFiles(given ?? clusterLayoutOf(dir).dataOf('zhongkui'));
  const authority = await openAuthority({ directory: files.authority });
  const store = await openJoinStore(files.joins);
  const made = await createJoinToken(
    { authority, store },
    { ttlMs: ttl, ...(machine === undefined ? {} : { machine }), ...(address === undefined ? {} : { addresses: address }) },
  );
  const expires = new Date(made.expiresAtMs).toISOString();
  if (json) return printJson({ id: made.id, token: made.token, cluster: authority.cluster, expires });
  // Only the token goes to standard output, so that it can be piped.
  print(made.token);
  const server = (given === undefined ? await zhongkuiOf(dir) : undefined) ?? 'tls://<host of role zhongkui>:<port>';
  process.stderr.write(`for ${machine ?? 'one new host'}, valid once, within ${formatMs(ttl)}; it is not shown again. On the host, run:
  feitian key join --server ${server} --host ${machine ?? '<name>'}${(address ?? ['<ip>']).map((each) => ` --address ${each}`).join('')}\n`);
}

/** The address of the certificate authority (the role `zhongkui`), if a local cluster is running. */
async function zhongkuiOf(dir: string): Promise<string | undefined> {
  try {
    const { attachCluster } = await import('../../cluster/launch.ts');
    const { processes } = await (await attachCluster(dir)).status();
    return processes.find(({ role }) => role === 'zhongkui')?.address;
  } catch {
    return undefined; // no local cluster answers, so the user must fill in the address
  }
}

interface JoinFlags extends VerbOptions {
  server?: string;
  authority?: string;
  cluster: string;
  host: string;
  address?: string[];
  tokenFile?: string;
  out?: string;
}

async function joinCluster({
  dir,
  json,
  server,
  authority,
  host: machine,
  address = [],
  tokenFile,
  out,
  ...flags
}: JoinFlags): Promise<void> {
  if ((server === undefined) === (authority === undefined)) throw new UsageError('name either --server or --authority');
  const directory = out ?? join(clusterLayoutOf(dir).dir, 'machine');
  const files = { certificateFile: join(directory, 'machine.crt'), keyFile: join(directory, 'machine.key') };
  const addresses = [...new Set([...address, '127.0.0.1', '::1'])];
  const hostCertificate =
    server === undefined
      ? await ensureLocalCertificate({ directory: authority!, cluster: flags.cluster, machine, addresses, files })
      : await joinThrough(server, { token: await readToken(tokenFile), machine, addresses, files });
  const { cluster, notAfterMs } = hostCertificate;
  const expires = new Date(notAfterMs).toISOString();
  if (json) return printJson({ machine, cluster, addresses: hostCertificate.addresses, ...files, expires });
  print(
    `${machine} is one of ${cluster}: ${files.certificateFile}, ${files.keyFile}. The certificate is good until ${expires} and is renewed before that.`,
  );
}

/** Joins through a remote zhongkui server. The token pins the CA certificate, which is this host's only basis for trust. */
async function joinThrough(given: string, options: Omit<JoinOptions, 'ask'>): Promise<HostCertificate> {
  const server = asAddress(given, 'tls');
  const token = parseJoinToken(options.token.trim());
  const { createKuafuClient } = await import('../../../services/kuafu/client.ts');
  const kuafu = createKuafuClient({ log: silentLogger, ...(token ? { tls: pinnedTls(token, Date.now) } : {}) });
  try {
    // Check that the server is reachable before generating a key. The join call reports an invalid token.
    if (token) await kuafu.service(reflectionService, server).health({});
    return await joinHost({ ...options, ask: kuafu.service(joinService, server) });
  } finally {
    await kuafu.close();
  }
}

/** Reads the join token. It is never a command-line argument, because every user of the host can read those. */
async function readToken(file: string | undefined): Promise<string> {
  if (file !== undefined) return await readTextInput(file);
  if (process.env.FEITIAN_JOIN_TOKEN) return process.env.FEITIAN_JOIN_TOKEN;
  if (process.stdin.isTTY) throw new UsageError('pass the token with --token-file, in FEITIAN_JOIN_TOKEN or on standard input');
  return await readTextInput('-');
}
