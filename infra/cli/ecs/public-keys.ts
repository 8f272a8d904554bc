import { readFile } from 'node:fs/promises';
import { decodeText } from '../../../services/base/decode-text.ts';
import { publicKey } from '../../../services/ecs/work-contract.ts';
import { UsageError } from '../../terminal/action.ts';

/** Reads the SSH `.pub` files given to `feitian ecs create --key`. Content that is not a public key is never printed or sent. */
export async function readPublicKeys(files: readonly string[]): Promise<string[]> {
  const keys: string[] = [];
  for (const file of files) {
    const text = await readFile(file)
      .then(decodeText)
      .catch((error: Error) => {
        throw new UsageError(`--key ${file} cannot be read: ${error.message}`);
      });
    if (/PRIVATE KEY|PuTTY-User-Key/.test(text))
      throw new UsageError(`--key ${file} is a private key; give the public one, such as ${file}.pub`);
    const lines = text.split('\n').map((line) => line.trim().replace(/\s+/g, ' '));
    const bad = lines.findIndex((line) => isKeyLine(line) && !(publicKey.safeParse(line).success && isComplete(line)));
    if (bad >= 0) throw new UsageError(`line ${bad + 1} of --key ${file} is not a public key of OpenSSH, such as "ssh-ed25519 AAAA…"`);
    if (!lines.some(isKeyLine)) throw new UsageError(`--key ${file} has no key`);
    keys.push(...lines.filter(isKeyLine));
  }
  return keys;
}

/** Detects a truncated key, which sshd would silently ignore. A key is a list of length-prefixed fields, starting with its type. */
function isComplete(line: string): boolean {
  const [type, encoded] = line.split(' ');
  const bytes = Buffer.from(encoded!, 'base64');
  const fields: string[] = [];
  let at = 0;
  while (at + 4 <= bytes.length) {
    const end = at + 4 + bytes.readUInt32BE(at);
    fields.push(bytes.toString('latin1', at + 4, end));
    at = end;
  }
  return at === bytes.length && fields.length > 1 && fields[0] === type;
}

const isKeyLine = (line: string): boolean => line !== '' && !line.startsWith('#');
