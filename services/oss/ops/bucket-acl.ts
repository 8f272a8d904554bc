import { EVERYONE, EVERYONE_URI, type Grant } from '../core/acl.ts';
import { allowsAcl } from '../core/bucket-ownership.ts';
import { parseAclDocument, parseAclHeaders } from '../core/parse-acl.ts';
import { xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { readXml } from '../http/read-xml.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readText } from './read-document.ts';
import { ownerXml } from './response-xml.ts';

/** S3's PutBucketAcl. A grantee is `EVERYONE` or the id of an access key, which must exist (`hasKey`). */
export const putBucketAcl: Operation<BucketCall> = async ({ request, store, bucket, hasKey }) => {
  if (!allowsAcl(bucket.settings.ownership)) throw new S3Error('AccessControlListNotSupported');
  const headerAcl = parseAclHeaders(request.headers);
  const text = await readText(request.body);
  if (headerAcl && text !== '') throw new S3Error('UnexpectedContent');
  if (!headerAcl && text === '') throw new S3Error('MissingSecurityHeader');
  const acl = headerAcl ?? parseAclDocument(readXml(text), bucket.owner);
  for (const { grantee } of acl)
    if (grantee !== EVERYONE && !(await hasKey(grantee)))
      throw new S3Error('InvalidArgument', 'Invalid id', { ArgumentName: 'id', ArgumentValue: grantee });
  await store.changeBucket(bucket.name, { settings: { acl } });
  return {};
};

export const getBucketAcl: Operation<BucketCall> = async ({ bucket }) => {
  const grants = [{ grantee: bucket.owner, permission: 'FULL_CONTROL' }, ...((bucket.settings.acl ?? []) as readonly Grant[])];
  return { body: xmlDocument('AccessControlPolicy', ownerXml(bucket.owner), xmlGroup('AccessControlList', ...grants.map(grantXml))) };
};

function grantXml({ grantee, permission }: { readonly grantee: string; readonly permission: string }): string {
  const [type, name] = grantee === EVERYONE ? ['Group', xmlText('URI', EVERYONE_URI)] : ['CanonicalUser', xmlText('ID', grantee)];
  const schema = 'http://www.w3.org/2001/XMLSchema-instance';
  return xmlGroup('Grant', `<Grantee xmlns:xsi="${schema}" xsi:type="${type}">${name}</Grantee>`, xmlText('Permission', permission));
}
