/** Formats keys and tokens for `feitian key`, never a private key or a whole token. `holder` is a token's key; `revoked.of` the revoked id. */
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import {
  decodeToken,
  formatCapability,
  type IssuedRecord,
  type KeyDirectory,
  type KeyFile,
  type PublicKey,
  readKeyFile,
  type TrustedKey,
} from '../../../services/zhongkui/client.ts';
import type { Capability } from '../../../services/zhongkui/contract.ts';
import { renderTable } from '../../terminal/table.ts';
import { formatTime } from '../../terminal/units.ts';

export interface TokenView {
  id: string;
  name: string;
  cluster: string;
  holder: string;
  issuer: string;
  /** The delegation chain, starting with the token from the issuer. */
  links: { id: string; name: string; holder: string; capabilities: readonly Capability[]; expiresAtMs: number }[];
  capabilities: readonly Capability[];
  notBeforeMs: number;
  expiresAtMs: number;
  /** Set when the issuer has replaced its key: until when tokens signed by the old key are valid; 0 when servers no longer accept them. */
  issuerUntilMs?: number;
  revoked?: { of: string; fromMs: number; reason: string };
}

export interface KeyView {
  name?: string;
  file?: string;
  fingerprint: string;
  /** Set for a key of the issuer, whose signatures servers accept. `untilMs`: until when, if the key was replaced. */
  givesRights?: { untilMs?: number };
  token?: TokenView;
  revoked?: { of: string; fromMs: number; reason: string };
  problem?: string;
}

/** `issued`: the issuer's records of tokens, and of revoked keys (with empty `issuer`). `trusted`: the issuer keys that servers accept, if known. */
export function tokenViewOf(token: string, issued: readonly IssuedRecord[], trusted: readonly TrustedKey[] = []): TokenView {
  const { grant, cluster, links } = decodeToken(token);
  return {
    id: grant.id,
    name: grant.name,
    cluster,
    holder: grant.holder,
    issuer: links[0]!.signer,
    links: links.map(({ id, name, holder, capabilities, expiresAtSeconds }) => ({
      id,
      name,
      holder,
      capabilities,
      expiresAtMs: expiresAtSeconds * 1000,
    })),
    capabilities: grant.capabilities,
    notBeforeMs: grant.notBeforeMs,
    expiresAtMs: grant.expiresAtMs,
    ...issuerEnd(links[0]!.signer, trusted),
    revoked: revocationOf(grant.revocableBy, issued),
  };
}

function issuerEnd(issuer: string, trusted: readonly TrustedKey[]): { issuerUntilMs?: number } {
  if (trusted.length === 0) return {};
  const key = trusted.find(({ fingerprint }) => fingerprint === issuer);
  if (!key) return { issuerUntilMs: 0 };
  return key.untilMs === undefined ? {} : { issuerUntilMs: key.untilMs };
}

export function keyViewOf({ keyPair, token }: KeyFile, issued: readonly IssuedRecord[], trusted: readonly TrustedKey[] = []): KeyView {
  return {
    fingerprint: keyPair.fingerprint,
    ...rightsGivenBy(keyPair, trusted),
    token: token === undefined ? undefined : tokenViewOf(token, issued, trusted),
    revoked: revocationOf([keyPair.fingerprint], issued),
  };
}

export function publicViewOf(
  key: Pick<PublicKey, 'fingerprint'>,
  issued: readonly IssuedRecord[],
  trusted: readonly TrustedKey[] = [],
): KeyView {
  return { fingerprint: key.fingerprint, ...rightsGivenBy(key, trusted), revoked: revocationOf([key.fingerprint], issued) };
}

function rightsGivenBy({ fingerprint }: Pick<PublicKey, 'fingerprint'>, trusted: readonly TrustedKey[]): Pick<KeyView, 'givesRights'> {
  const key = trusted.find((each) => each.fingerprint === fingerprint);
  return key ? { givesRights: key.untilMs === undefined ? {} : { untilMs: key.untilMs } } : {};
}

/** All keys of a directory. A key that cannot be read is listed with its problem. */
export async function keyViews(
  keys: KeyDirectory,
  issued: readonly IssuedRecord[],
  trusted: readonly TrustedKey[] = [],
): Promise<KeyView[]> {
  const views: KeyView[] = [];
  const add = async (name: string, file: string): Promise<void> => {
    try {
      views.push({ name, file, ...keyViewOf(await readKeyFile(file), issued, trusted) });
    } catch (error) {
      if (name !== 'issuer' || !hasCode(error, 'NoSuchKey')) views.push({ name, file, fingerprint: '', problem: messageOf(error) });
    }
  };
  await add('issuer', keys.issuerFile);
  for (const name of await keys.names()) await add(name, keys.fileOf(name));
  return views;
}

export function keyTable(views: readonly KeyView[]): string {
  return renderTable(
    ['name', 'key', 'state', 'rights'],
    views.map(({ name = '', fingerprint, token, revoked, problem }) => [
      name,
      fingerprint || '-',
      problem ??
        stateOf(
          name === 'issuer' ? undefined : token,
          revoked ?? token?.revoked,
          Date.now(),
          name === 'issuer' ? 'signs tokens' : 'no rights',
        ),
      token?.capabilities.map(formatCapability).join(' ') ?? '',
    ]),
  );
}

export function recordTable(issued: readonly IssuedRecord[], nowMs: number): string {
  return renderTable(
    ['token', 'name', 'key', 'state', 'rights'],
    issued.map(({ id, name, holder, issuer, expiresAtMs, capabilities }) => [
      issuer === '' ? 'key' : id,
      name || '-',
      holder,
      stateOf({ expiresAtMs }, revocationOf([id, holder, issuer], issued), nowMs),
      capabilities.map(formatCapability).join(' '),
    ]),
  );
}

export function describeKey({ fingerprint, givesRights, token, revoked }: KeyView): string {
  const lines = [`key       ${fingerprint}`];
  if (revoked) lines.push(`revoked   ${formatTime(revoked.fromMs)}: ${revoked.reason}`);
  if (givesRights) {
    const { untilMs } = givesRights;
    const until = untilMs === undefined ? '' : `, valid until ${formatTime(untilMs)}, because the issuer has a new key`;
    return [...lines, `issuer    signs tokens${until}. Whoever has its private key can grant all rights`].join('\n');
  }
  return [...lines, token ? describeToken(token) : 'no token, so it has no rights'].join('\n');
}

export function describeToken(view: TokenView): string {
  const lines = [
    `token     ${view.id}`,
    `name      ${view.name}`,
    `cluster   ${view.cluster}`,
    `holder    ${view.holder}`,
    `issuer    ${view.issuer}`,
    `state     ${stateOf(view, view.revoked, Date.now())}`,
    ...view.capabilities.map((capability, i) => `${i === 0 ? 'rights   ' : '         '} ${formatCapability(capability)}`),
  ];
  const chain = view.links.map(
    ({ id, name, holder, expiresAtMs }, i) =>
      `  ${i === 0 ? 'issued to' : 'delegated to'} ${name}, key ${holder}, token ${id}, until ${formatTime(expiresAtMs)}`,
  );
  return [...lines, ...(chain.length > 1 ? ['chain', ...chain] : []), 'signatures are not checked here, only by servers'].join('\n');
}

function stateOf(
  token: { expiresAtMs: number; issuerUntilMs?: number } | undefined,
  revoked: { fromMs: number; reason: string } | undefined,
  nowMs: number,
  noTokenText = '',
): string {
  if (revoked) return revoked.fromMs <= nowMs ? `revoked: ${revoked.reason}` : `until ${formatTime(revoked.fromMs)}: ${revoked.reason}`;
  if (!token) return noTokenText;
  const { issuerUntilMs = Number.POSITIVE_INFINITY } = token;
  if (issuerUntilMs <= nowMs)
    return `ended${issuerUntilMs > 0 ? ` ${formatTime(issuerUntilMs)}` : ''}: the issuer has a new key, so this one needs a new token (feitian key grant)`;
  if (issuerUntilMs < token.expiresAtMs) return `until ${formatTime(issuerUntilMs)}: the issuer has a new key`;
  return token.expiresAtMs <= nowMs ? `expired ${formatTime(token.expiresAtMs)}` : `until ${formatTime(token.expiresAtMs)}`;
}

function revocationOf(revocableBy: readonly string[], issued: readonly IssuedRecord[]): KeyView['revoked'] {
  const record = issued.find(({ id, revoked }) => revoked && revocableBy.includes(id));
  return record && { of: record.id, ...record.revoked! };
}
