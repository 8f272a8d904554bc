/**
 * Reads, writes and watches the key file of a user or process. It has a private key (PKCS#8 in PEM, which OpenSSL can read) and that key's token (a
 * second block in our own format), so that both are replaced in one step. A key without a token has no permissions.
 */
import { messageOf } from '../../base/errors.ts';
import { type Logger, silentLogger } from '../../base/log.ts';
import type { Challenge, Credentials, Identity } from '../../kuafu/guard-contract.ts';
import { type Grant, ZhongkuiError } from '../contract.ts';
import { decodeToken } from '../tokens/decode-token.ts';
import type { KeyWithToken } from '../tokens/delegate.ts';
import { signProof } from '../tokens/proof.ts';
import { watchFile } from './file-watch.ts';
import { formatPrivateKey, type KeyPair, parsePrivateKey } from './key-pair.ts';
import { readPrivateFile, writePrivateFile } from './private-file.ts';

const BEGIN = '-----BEGIN FEITIAN TOKEN-----';
const END = '-----END FEITIAN TOKEN-----';
const TOKEN_BLOCK = new RegExp(`${BEGIN}\\s([A-Za-z0-9_.~\\s-]*?)\\s${END}`);

export interface KeyFile {
  readonly keyPair: KeyPair;
  readonly token?: string;
}

export function formatKeyFile({ keyPair, token }: KeyFile): string {
  const block = token === undefined ? '' : `${BEGIN}\n${token.replace(/.{1,64}/g, '$&\n')}${END}\n`;
  return formatPrivateKey(keyPair) + block;
}

export function parseKeyFile(text: string): KeyFile {
  const keyPair = parsePrivateKey(text);
  const block = TOKEN_BLOCK.exec(text);
  if (!block) {
    if (text.includes('FEITIAN TOKEN')) throw new ZhongkuiError('KeyMalformed', 'the block with the token is damaged');
    return { keyPair };
  }
  return { keyPair, token: block[1]!.replace(/\s/g, '') };
}

/** Errors: KeyUnsafe, NoSuchKey, KeyMalformed. */
export async function readKeyFile(path: string): Promise<KeyFile> {
  const text = await readPrivateFile(path);
  try {
    return parseKeyFile(text);
  } catch (error) {
    throw error instanceof ZhongkuiError ? new ZhongkuiError(error.code, `${path}: ${error.reason}`) : error;
  }
}

export function writeKeyFile(path: string, file: KeyFile, options?: { fresh?: boolean }): Promise<void> {
  return writePrivateFile(path, formatKeyFile(file), options);
}

/** An identity that can authenticate itself and delegate its capabilities. */
export interface HeldIdentity extends Identity, KeyWithToken {
  readonly name: string;
  readonly cluster: string;
  readonly grant: Grant;
}

/** Creates an identity, whose `present` answers a server's authentication challenge. Errors: TokenMalformed, WrongHolder. */
export function identityOf({ keyPair, token }: KeyWithToken, version = 1): HeldIdentity {
  const { grant, cluster } = decodeToken(token);
  if (grant.holder !== keyPair.fingerprint) throw new ZhongkuiError('WrongHolder', `the token of ${grant.name} belongs to another key`);
  return {
    version,
    keyPair,
    token,
    cluster,
    grant,
    name: grant.name,
    present(challenge: Challenge): Credentials {
      // A server that claims another cluster could use the proof to impersonate this caller there.
      if (challenge.cluster !== cluster)
        throw new ZhongkuiError('WrongHolder', `${grant.name} belongs to cluster ${cluster}, but the server belongs to another one`);
      return { token, proof: signProof(token, keyPair, challenge) };
    },
  };
}

export interface FileIdentity extends HeldIdentity {
  /** Reads the file now. If it is not valid, this is logged and the present identity is kept. */
  reload(): Promise<void>;
  close(): void;
}

/** Opens the identity in a file, and reloads it when the file changes. Errors: those of readKeyFile, and NoSuchKey if there is no token. */
export async function openIdentity(path: string, options: { log?: Logger; watch?: boolean } = {}): Promise<FileIdentity> {
  const { log = silentLogger, watch = true } = options;
  let current = identityOf(await readKeyWithToken(path));
  let problem: string | undefined;
  let loading: Promise<void> = Promise.resolve();
  const load = async (): Promise<void> => {
    try {
      const found = await readKeyWithToken(path);
      problem = undefined;
      if (found.token === current.token && found.keyPair.fingerprint === current.keyPair.fingerprint) return;
      current = identityOf(found, current.version + 1);
      log.info({ file: path, who: current.name, key: current.grant.holder, version: current.version }, 'zhongkui.identity.changed');
    } catch (error) {
      if (messageOf(error) !== problem) log.warn({ file: path, problem: messageOf(error) }, 'zhongkui.identity.refused');
      problem = messageOf(error);
    }
  };
  const reload = (): Promise<void> => (loading = loading.then(load));
  const stop = watch ? watchFile(path, () => void reload()) : () => {};
  return {
    get version() {
      return current.version;
    },
    get keyPair() {
      return current.keyPair;
    },
    get token() {
      return current.token;
    },
    get name() {
      return current.name;
    },
    get cluster() {
      return current.cluster;
    },
    get grant() {
      return current.grant;
    },
    present: (challenge) => current.present(challenge),
    reload,
    close: stop,
  };
}

export async function readKeyWithToken(path: string): Promise<KeyWithToken> {
  const { keyPair, token } = await readKeyFile(path);
  if (token === undefined) throw new ZhongkuiError('NoSuchKey', `${path} has a key but no token: to create one, use feitian key grant`);
  return { keyPair, token };
}
