import type { XmlElement } from '../core/xml.ts';
import { DOCUMENT_BYTES_MAX, readBuffers } from '../http/payload.ts';
import { readXml } from '../http/read-xml.ts';
import type { Body } from '../http/request.ts';

export async function readText(body: Body, bytesMax = DOCUMENT_BYTES_MAX): Promise<string> {
  return Buffer.concat(await readBuffers(body, bytesMax)).toString('utf8');
}

/** Reads the body of an S3 request and parses it as XML. */
export async function readDocument(body: Body, bytesMax?: number): Promise<XmlElement> {
  return readXml(await readText(body, bytesMax));
}
