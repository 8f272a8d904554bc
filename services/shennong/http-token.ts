import { readPrivateFile } from '../zhongkui/client.ts';

/**
 * Reads the bearer token that HTTP clients such as Prometheus and curl must send, because they can't use Zhongkui's keys. It is one random token for
 * the whole cluster, in a file that only its owner may read. A process reads it only at its start.
 */
export async function readHttpToken(path: string): Promise<string> {
  const token = (await readPrivateFile(path)).trim();
  // The format of RFC 6750, with a minimum length against guessing.
  if (!/^[A-Za-z0-9._~+/-]{20,}=*$/.test(token))
    throw new Error(`${path} does not contain a valid token: it must have at least 20 letters, digits or -._~+/`);
  return token;
}
