import type { XmlElement } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { readXml } from '../http/read-xml.ts';
import type { Body } from '../http/request.ts';

/** The longest documents are lists of 1,000 keys, and of 10,000 parts. */
const BYTES_MAX = 8 * 1024 ** 2;

export async function readText(body: Body, bytesMax = BYTES_MAX): Promise<string> {
  const pieces: Buffer[] = [];
  let size = 0;
  for await (const piece of body) {
    size += piece.length;
    if (size > bytesMax) throw new S3Error('MaxMessageLengthExceeded', undefined, { MaxMessageLengthBytes: `${bytesMax}` });
    pieces.push(piece);
  }
  return Buffer.concat(pieces).toString('utf8');
}

/** Reads and parses an XML request body. */
export async function readDocument(body: Body, bytesMax?: number): Promise<XmlElement> {
  return readXml(await readText(body, bytesMax));
}
