/**
 * A token is a chain of links, separated by `~`. Each link is a JWS in compact form (RFC 7515). This file parses tokens and checks their contents;
 * verify-token.ts checks the signatures.
 */
import { createHash } from 'node:crypto';
import { CHAIN_LINKS_MAX, type Grant, TOKEN_BYTES_MAX, ZhongkuiError } from '../contract.ts';
import { type ChainLink, grantOf } from '../core/grant.ts';
import { parseLink } from '../core/link.ts';
import { fingerprintOf } from '../keys/key-pair.ts';

export const LINK_TYPE = 'feitian-link+jws';
const SEPARATOR = '~';

export interface DecodedToken {
  readonly grant: Grant;
  readonly cluster: string;
  readonly links: readonly ChainLink[];
  readonly texts: readonly string[];
}

export const headerOf = (signer: string): { alg: 'EdDSA'; typ: string; kid: string } => ({ alg: 'EdDSA', typ: LINK_TYPE, kid: signer });

export const digestOf = (text: string): string => createHash('sha256').update(text).digest('base64url');

export function joinLinks(texts: readonly string[]): string {
  return texts.join(SEPARATOR);
}

/** Errors: TokenMalformed, TokenForged, TokenWidened (a link allows more than its parent, or too many links). The last two mean tampering. */
export function decodeToken(token: unknown): DecodedToken {
  if (typeof token !== 'string' || token === '') throw malformed('there is none');
  if (token.length > TOKEN_BYTES_MAX) throw malformed(`it is longer than ${TOKEN_BYTES_MAX} bytes`);
  const texts = token.split(SEPARATOR, CHAIN_LINKS_MAX + 1);
  if (texts.length > CHAIN_LINKS_MAX) throw new ZhongkuiError('TokenWidened', `a token has at most ${CHAIN_LINKS_MAX} links`);
  const links = texts.map(decodeLink);
  return { grant: grantOf(links), cluster: links[0]!.cluster, links, texts };
}

function decodeLink(text: string): ChainLink {
  const [header, payload, signature, ...rest] = text.split('.', 4);
  if (header === undefined || payload === undefined || signature === undefined || rest.length > 0)
    throw malformed('a link must have three parts, separated by dots');
  const signer = signerOf(base64urlText(header));
  if (base64urlBytes(signature).length !== 64) throw malformed('a signature must have 64 bytes');
  const link = parseLink(base64urlText(payload));
  return { ...link, signer, holder: fingerprintOf(link.key), digest: digestOf(text) };
}

/**
 * Returns the signer's key fingerprint from a link's header, which must equal the only valid header text. This excludes other algorithms, keys or key
 * addresses from the token itself (jwk, jku, x5c), critical extensions (crit), detached payloads (b64) and compression.
 */
function signerOf(text: string): string {
  const [, kid] = /"kid":"([A-Za-z0-9_-]{43})"\}$/.exec(text) ?? [];
  if (kid === undefined || text !== JSON.stringify(headerOf(kid))) throw malformed('the header of a link is not valid');
  return kid;
}

/** Accepts only the canonical encoding: no padding, no unused bits, and no characters that lenient decoders skip. */
function base64urlBytes(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64url');
  if (bytes.toString('base64url') !== text) throw malformed('a part of a link is not base64url');
  return bytes;
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

function base64urlText(text: string): string {
  const bytes = base64urlBytes(text);
  try {
    return decoder.decode(bytes);
  } catch {
    throw malformed('a part of a link is not UTF-8');
  }
}

const malformed = (why: string): ZhongkuiError => new ZhongkuiError('TokenMalformed', `this is not a valid token: ${why}`);
