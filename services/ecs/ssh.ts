/** The ssh keys of a guest, stored in Nuwa, and the ssh options to log in with them. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreCodes } from '../base/errors.ts';
import { runProgram } from '../base/run-program.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import { keysPath } from './contract.ts';
import { type GuestKeys, type KeyPair, LOGIN_KEY_COMMENT } from './core/first-boot.ts';

/** Undefined until the guest's first keeper has generated the keys. */
export async function readKeys(nuwa: NuwaClient, id: string): Promise<GuestKeys | undefined> {
  const node = await nuwa.get(keysPath(id)).catch(ignoreCodes('NoNode'));
  return node && (JSON.parse(Buffer.from(node.value).toString()) as GuestKeys);
}

/** Returns the guest's keys, generating them if needed. `directory` is for temporary files and must be private. */
export async function ensureKeys(nuwa: NuwaClient, id: string, directory: string): Promise<GuestKeys> {
  const found = await readKeys(nuwa, id);
  if (found) return found;
  const [host, login] = await Promise.all([makePair(directory, 'host'), makePair(directory, LOGIN_KEY_COMMENT)]);
  await nuwa.create(keysPath(id), Buffer.from(JSON.stringify({ host, login })), { parents: true }).catch(ignoreCodes('NodeExists'));
  return await ensureKeys(nuwa, id, directory);
}

async function makePair(directory: string, comment: string): Promise<KeyPair> {
  const file = join(directory, `new-${comment}`);
  await runProgram('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', comment, '-f', file], { timeoutMs: 30_000 });
  const pair = { private: await readFile(file, 'utf8'), public: (await readFile(`${file}.pub`, 'utf8')).trim() };
  await Promise.all([rm(file), rm(`${file}.pub`)]);
  return pair;
}

/** Writes the login key and the host key into a private directory. @returns ssh options that trust only this guest's host key */
export async function sshOptions({ host, login }: GuestKeys, directory: string): Promise<string[]> {
  const [identity, knownHosts] = [join(directory, 'login'), join(directory, 'known_hosts')];
  await writeFile(identity, login.private, { mode: 0o600 });
  await writeFile(knownHosts, `machine ${host.public}\n`);
  const options = [
    ...[`IdentityFile="${identity}"`, 'IdentitiesOnly=yes', 'User=root', 'ControlPath=none', 'LogLevel=ERROR'],
    ...[`UserKnownHostsFile="${knownHosts}"`, 'HostKeyAlias=machine', 'StrictHostKeyChecking=yes', 'UpdateHostKeys=no'],
    // The default key exchange takes 0.1 s on each side, and seconds under emulation.
    'KexAlgorithms=^curve25519-sha256',
  ];
  return options.flatMap((option) => ['-o', option]);
}
