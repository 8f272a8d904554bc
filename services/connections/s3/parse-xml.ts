import { XMLParser } from 'fast-xml-parser';
import type { z } from 'zod';
import { tryOr } from '../../base/errors.ts';
import { protocolFailure } from './failures.ts';
import type { BucketAddress } from './parse-url.ts';

/** `htmlEntities` enables numeric character references. */
const parser = new XMLParser({ parseTagValue: false, trimValues: false, htmlEntities: true, isArray: (name) => name === 'Contents' });

/** Parses the answer of a bucket, and rejects one that is incomplete. */
export function parseXml<Schema extends z.ZodType>(address: BucketAddress, body: Buffer, schema: Schema): z.output<Schema> {
  const parsed = body.includes('<!DOCTYPE') ? undefined : tryOr(() => schema.parse(parser.parse(body.toString().trim(), true)), undefined);
  if (parsed === undefined) throw protocolFailure(address, 'sent an answer that is not valid');
  return parsed;
}
