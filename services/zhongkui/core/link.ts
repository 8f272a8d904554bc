import { z } from 'zod';
import { tryOr } from '../../base/errors.ts';
import { type Capability, type CapabilityLimits, OPERATIONS, ZhongkuiError } from '../contract.ts';
import { CAPABILITIES_MAX, capabilitiesProblem } from './capability.ts';
import { isName } from './names.ts';
import { clusterOf } from './resource.ts';

/**
 * One link of a token: the capabilities that its signer gives to the holder of a key. It is encoded as JSON with these claims in this order and without white
 * space. After parsing a link, it is encoded again and compared. This ensures that all readers see the same contents: duplicate names, other number formats
 * and unknown claims are rejected.
 *
 *   jti  id          aud  cluster      sub  name       cnf  the holder's public key (RFC 7800, RFC 8037)
 *   cap  capabilities      nbf, exp  seconds       prev  SHA-256 of the previous link; absent in the first
 */
export interface Link {
  readonly id: string;
  readonly cluster: string;
  readonly name: string;
  /** The holder's public key: 32 bytes in base64url. */
  readonly key: string;
  readonly capabilities: readonly Capability[];
  readonly notBeforeSeconds: number;
  readonly expiresAtSeconds: number;
  readonly previous?: string;
}

const SHA256 = /^[A-Za-z0-9_-]{43}$/;
const seconds = z.number().int().min(0).max(100_000_000_000);
/** Calls per second and bytes per call. */
const limits = z.strictObject({ cps: z.number().optional(), bpc: z.number().optional() });
const claims = z.strictObject({
  jti: z.string().regex(/^[A-Za-z0-9_-]{8,64}$/),
  aud: z.string(),
  sub: z.string().refine(isName),
  cnf: z.strictObject({ jwk: z.strictObject({ kty: z.literal('OKP'), crv: z.literal('Ed25519'), x: z.string().regex(SHA256) }) }),
  cap: z.array(z.strictObject({ res: z.string(), ops: z.array(z.enum(OPERATIONS)), lim: limits.optional() })).max(CAPABILITIES_MAX),
  nbf: seconds,
  exp: seconds,
  prev: z.string().regex(SHA256).optional(),
});

export function formatLink({ id, cluster, name, key, capabilities, notBeforeSeconds, expiresAtSeconds, previous }: Link): string {
  return JSON.stringify({
    jti: id,
    aud: cluster,
    sub: name,
    cnf: { jwk: { kty: 'OKP', crv: 'Ed25519', x: key } },
    cap: capabilities.map(({ resource, operations, limits }) => ({
      res: resource,
      ops: operations,
      ...(limits && { lim: limitClaims(limits) }),
    })),
    nbf: notBeforeSeconds,
    exp: expiresAtSeconds,
    ...(previous === undefined ? {} : { prev: previous }),
  });
}

export function parseLink(text: string): Link {
  const parsed = claims.safeParse(tryParseJson(text));
  if (!parsed.success) throw malformed('its claims are not those of a link');
  const { jti, aud, sub, cnf, cap, nbf, exp, prev } = parsed.data;
  const link: Link = {
    id: jti,
    cluster: aud,
    name: sub,
    key: cnf.jwk.x,
    capabilities: cap.map(({ res, ops, lim }) => ({ resource: res, operations: ops, ...(lim && { limits: limitsOf(lim) }) })),
    notBeforeSeconds: nbf,
    expiresAtSeconds: exp,
    ...(prev === undefined ? {} : { previous: prev }),
  };
  if (formatLink(link) !== text) throw malformed('its claims are not in canonical form');
  const problem = linkProblem(link);
  if (problem !== undefined) throw malformed(problem);
  return link;
}

/** The problem with a link, if any. The rest of the token is not checked. */
export function linkProblem({ capabilities, cluster, notBeforeSeconds, expiresAtSeconds }: Link): string | undefined {
  if (notBeforeSeconds >= expiresAtSeconds) return 'it expires before it becomes valid';
  const elsewhere = capabilities.find(({ resource }) => clusterOf(resource) !== cluster);
  return capabilitiesProblem(capabilities) ?? (elsewhere ? `it is for ${cluster}, but names resources of another cluster` : undefined);
}

const limitClaims = ({ callsPerSecond, bytesPerCall }: CapabilityLimits): z.infer<typeof limits> => ({
  cps: callsPerSecond,
  bpc: bytesPerCall,
});
const limitsOf = ({ cps, bpc }: z.infer<typeof limits>): CapabilityLimits => ({
  ...(cps === undefined ? {} : { callsPerSecond: cps }),
  ...(bpc === undefined ? {} : { bytesPerCall: bpc }),
});

export function tryParseJson(text: string): unknown {
  return tryOr(() => JSON.parse(text), undefined);
}

const malformed = (why: string): ZhongkuiError => new ZhongkuiError('TokenMalformed', `a link of the token is not valid: ${why}`);
