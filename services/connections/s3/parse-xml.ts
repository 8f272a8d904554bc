import { XMLParser } from 'fast-xml-parser';
import type { z } from 'zod';
import { tryOr } from '../../base/errors.ts';
import { protocolFailure } from './failures.ts';
import type { BucketAddress } from './parse-url.ts';

/** `htmlEntities` enables numeric character references. */
const parser = new XMLParser({ parseTagValue: false, trimValues: false, htmlEntities: true, isArray: (name) => name === 'Contents' });

/** A page of a listing has about 20,000 tags, entities and attributes. */
const TOKENS_MAX = 100_000;

/** Parsing blocks Tubo's event loop, so a server must not be able to make it slow. */
const isCostly = (xml: string): boolean => xml.split(/[<&=]/, TOKENS_MAX).length === TOKENS_MAX || /<!DOCTYPE|<[^<>]{500}/.test(xml);

/** Parses the answer of a bucket, and rejects one that is incomplete. */
export function parseXml<Schema extends z.ZodType>(address: BucketAddress, body: Buffer, schema: Schema): z.output<Schema> {
  const xml = body.toString().trim();
  const parsed = isCostly(xml) ? undefined : tryOr(() => schema.parse(parser.parse(xml, true)), undefined);
  if (parsed === undefined) throw protocolFailure(address, 'sent an answer that is not valid');
  return parsed;
}
