import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeText } from '../../base/decode-text.ts';
import { messageOf, succeedsSync } from '../../base/errors.ts';
import { parseDocument } from '../../base/parse-document.ts';
import { assertUniqueKeys } from '../../base/unique-keys.ts';
import { DESCRIPTOR_FILE, type Descriptor } from '../contract.ts';
import { parseDescriptor } from '../core/descriptor.ts';
import { packingError } from './packing-error.ts';

export interface ReadDescriptor {
  descriptor: Descriptor;
  /** The descriptor converted to plain JSON, if the file is in another format. Nodes read only JSON. */
  json?: Buffer;
}

/** Reads and validates the descriptor (`dayu.json`) of a directory that is to be packed. Errors: InvalidDescriptor. */
export async function readDescriptor(directory: string): Promise<ReadDescriptor> {
  const refuse = (why: string, cause: unknown): never => {
    throw packingError('InvalidDescriptor', directory, [{ path: '', message: `${DESCRIPTOR_FILE}${why}` }], cause);
  };
  const bytes = await readFile(join(directory, DESCRIPTOR_FILE)).catch(async (error) => {
    const other = (error as NodeJS.ErrnoException).code === 'ENOENT' ? await otherName(directory) : undefined;
    return refuse(other ? ` is missing; rename ${other} to ${DESCRIPTOR_FILE}` : ` cannot be read: ${messageOf(error)}`, error);
  });
  const plain = isJson(bytes);
  let document: unknown;
  try {
    const text = decodeText(bytes);
    document = await parseDocument(text);
    if (plain) await assertUniqueKeys(text);
  } catch (error) {
    return refuse(`: ${messageOf(error)}`, error);
  }
  const parsed = parseDescriptor(document);
  if (!parsed.ok) throw packingError('InvalidDescriptor', join(directory, DESCRIPTOR_FILE), parsed.problems);
  return { descriptor: parsed.descriptor, ...(plain ? {} : { json: Buffer.from(`${JSON.stringify(document, null, 2)}\n`) }) };
}

/** Names of the descriptor, including those that other systems and editors give it, such as `Dayu.json`, `dayu.json.txt` or `dayu.yaml`. */
export const DESCRIPTOR_NAME = /^dayu\.(json|ya?ml)(\.txt)?$/i;

async function otherName(directory: string): Promise<string | undefined> {
  return (await readdir(directory).catch(() => [])).find((name) => DESCRIPTOR_NAME.test(name));
}

function isJson(bytes: Buffer): boolean {
  return succeedsSync(() => JSON.parse(bytes.toString('utf8')));
}
