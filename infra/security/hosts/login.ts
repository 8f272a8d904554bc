/** The user's side of `feitian login`: a directory that commands use like a cluster's, and that refreshes itself from any control host. */
import { createHmac } from 'node:crypto';
import { mkdir, readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { messageOf } from '../../../services/base/errors.ts';
import { createFile, replaceFile } from '../../../services/base/replace-file.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import type { LoginAnswer } from '../../../services/hosts/keys-contract.ts';
import { newPrivateKeyPem } from '../../../services/zhongkui/certificates/encodings.ts';
import { decodeToken, parseKeyFile } from '../../../services/zhongkui/client.ts';
import { type ClusterInfo, clusterInfoSchema } from '../../directory/cluster-file.ts';
import { LOGIN_FILE } from '../../directory/find-cluster.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { callAnyControlHost, callControlHost } from './channel.ts';
import { newSecret } from './cluster-key.ts';
import { publicPemOf } from './credentials.ts';
import { readText } from './files.ts';
import { parseInvitation } from './invitation.ts';

const SEED_FILE = 'login-seed';
const WARN_BEFORE_MS = 7 * DAY_MS;
const LOGIN_MS_MAX = 60_000;

interface Contact {
  pin: string;
  secret: string;
  /** As the user gave it. A DNS name still finds the cluster after all control hosts were replaced. */
  server: string;
}

export interface Login extends Contact {
  /** The control hosts, beginning with the one that answered last. */
  hosts: string[];
  name: string;
  expiresAtMs: number;
  accessKey?: LoginAnswer['accessKey'];
}

/** Replaces an earlier login only on success. After an interruption the same token works again, in this directory alone. */
export async function logIn(dir: string, server: string, token: string): Promise<Login> {
  const { pin, invitation } = parseInvitation(token, 'login');
  await mkdir(dir, { recursive: true, mode: 0o700 });
  const found = await readdir(dir);
  if (found.length > 0 && !found.some((name) => name.includes(SEED_FILE)))
    throw new Error(`${dir} is neither empty nor an earlier login; choose another with --dir`);
  await createFile(join(dir, SEED_FILE), newSecret());
  const secret = createHmac('sha256', (await readText(join(dir, SEED_FILE)))!)
    .update(pin + invitation)
    .digest('base64url');
  const key = newPrivateKeyPem();
  const request = { invitation, secret, publicKey: publicPemOf(key) };
  const answer = await callControlHost(server, pin, async (control, { ownAddress }) => {
    if (ownAddress !== server) await assertOnNetwork(server, ownAddress, pin);
    return await control.login(request, { timeoutMs: LOGIN_MS_MAX });
  });
  return await save(dir, { pin, secret, server }, key, answer);
}

/** Commands call every host at the address that it has in the cluster, so one forwarded address is not enough. */
async function assertOnNetwork(server: string, ownAddress: string, pin: string): Promise<void> {
  await callControlHost(ownAddress, pin, async () => {}).catch((cause: unknown) => {
    throw new Error(
      `${server} answers, but not at ${ownAddress}, its address in the cluster. Commands call all hosts at such addresses. ` +
        'Connect this computer to the network of the hosts, for example with a VPN, or log in on a computer there. This attempt has not used the token',
      { cause },
    );
  });
}

export async function refreshLogin(dir: string): Promise<Login> {
  const text = await readText(join(dir, LOGIN_FILE));
  if (text === undefined) throw new Error(`${dir} has no login; run the command that "feitian key invite" prints on a control host`);
  const { pin, secret, server, hosts } = JSON.parse(text) as Login;
  const key = newPrivateKeyPem();
  const answer = await callAnyControlHost([...new Set([...hosts, server])], pin, (control) =>
    control.login({ secret, publicKey: publicPemOf(key) }),
  );
  return await save(dir, { pin, secret, server }, key, answer);
}

/** @returns what the user should know. The command goes on, since the files may still be good. */
export const tryRefreshLogin = (dir: string): Promise<string | undefined> =>
  refreshLogin(dir).then(expiryWarning, (error: unknown) => `your login could not be refreshed: ${messageOf(error)}`);

export function expiryWarning({ name, expiresAtMs }: Login): string | undefined {
  const leftMs = expiresAtMs - Date.now();
  if (leftMs > WARN_BEFORE_MS) return undefined;
  return `the rights of ${name} ${leftMs > 0 ? 'end' : 'ended'} at ${new Date(expiresAtMs).toISOString()}; ask the administrator for "feitian key grant"`;
}

async function save(dir: string, contact: Contact, key: string, answer: LoginAnswer): Promise<Login> {
  const { caFile, clusterFile } = clusterLayoutOf(dir);
  const [keyFile, certificateFile, roots] = [resolve(dir, 'identity.pem'), resolve(dir, 'client.pem'), answer.roots.join('')];
  const remote = clusterInfoSchema.parse(JSON.parse(answer.cluster));
  const info: ClusterInfo = {
    ...remote,
    temporal: { ...remote.temporal, ca: caFile },
    admin: { keyFile },
    tls: { certificateFile, keyFile: certificateFile },
  };
  const { name, expiresAtMs } = decodeToken(parseKeyFile(answer.keyFile).token!).grant;
  const hosts = [...new Set([answer.address, ...(info.hosts ?? [])])];
  const login: Login = { ...contact, hosts, name, expiresAtMs, accessKey: answer.accessKey };
  await replaceFile(caFile, roots + (answer.operatorRoot ?? ''));
  await replaceFile(keyFile, answer.keyFile);
  await replaceFile(certificateFile, `${answer.certificate}${key}\n${roots}`);
  await replaceFile(clusterFile, `${JSON.stringify(info, undefined, 2)}\n`);
  await replaceFile(join(dir, LOGIN_FILE), JSON.stringify(login));
  return login;
}
