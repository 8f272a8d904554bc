import { CANNED_ACLS, EVERYONE, EVERYONE_URI, type Grant, isPermission, type Permission } from './acl.ts';
import { S3Error } from './s3-error.ts';
import { childOf, childrenOf, textOf, type XmlElement } from './xml.ts';

type Headers = Readonly<Record<string, string | string[] | undefined>>;

const GRANT_HEADERS: readonly (readonly [name: string, permission: Permission])[] = [
  ['x-amz-grant-full-control', 'FULL_CONTROL'],
  ['x-amz-grant-read', 'READ'],
  ['x-amz-grant-read-acp', 'READ_ACP'],
  ['x-amz-grant-write', 'WRITE'],
  ['x-amz-grant-write-acp', 'WRITE_ACP'],
];

/** The ACL in the request headers: a canned ACL or explicit grants. Undefined if there is none. */
export function parseAclHeaders(headers: Headers): readonly Grant[] | undefined {
  const name = headers['x-amz-acl'] as string | undefined;
  const named = name ? CANNED_ACLS.get(name) : undefined;
  if (name && !named) throw new S3Error('InvalidArgument', '', { ArgumentName: 'x-amz-acl', ArgumentValue: name });
  const grantHeaders = GRANT_HEADERS.filter(([header]) => headers[header]);
  if (grantHeaders.length === 0) return named;
  if (named) throw new S3Error('InvalidRequest', 'Specifying both Canned ACLs and Header Grants is not allowed.');
  return grantHeaders.flatMap(([header, permission]) =>
    [...new Set(String(headers[header]).split(','))].map((text) => ({ grantee: parseGrantee(text), permission })),
  );
}

/** Parses a grantee, written as `id="…"`, `uri="…"`, or only the id. */
function parseGrantee(text: string): string {
  const [, name] = /^\s*(?:(?:id|uri)=)?"?([^"]*?)"?\s*$/.exec(text) ?? [];
  if (!name) throw new S3Error('InvalidArgument', 'Invalid id');
  return name === EVERYONE_URI ? EVERYONE : name;
}

/** Parses the XML of PutBucketAcl. Errors: MalformedACLError, InvalidArgument. */
export function parseAclDocument(document: XmlElement, owner: string): Grant[] {
  const named = textOf(childOf(document, 'Owner'), 'ID');
  const grants = childrenOf(childOf(document, 'AccessControlList'), 'Grant').map(parseGrant);
  if (!named) throw new S3Error('MalformedACLError');
  if (named !== owner) throw new S3Error('InvalidArgument', 'Invalid id');
  return grants.filter(({ grantee }) => grantee !== owner);
}

function parseGrant(grant: XmlElement): Grant {
  const permission = textOf(grant, 'Permission');
  const element = childOf(grant, 'Grantee');
  const type = element?.attributes.type;
  const grantee = textOf(element, 'URI') === EVERYONE_URI ? EVERYONE : textOf(element, 'ID');
  if (!isPermission(permission) || !grantee || (type !== 'CanonicalUser' && type !== 'Group')) throw new S3Error('MalformedACLError');
  return { grantee, permission };
}
