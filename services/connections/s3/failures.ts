/** Turns the failures of requests into errors. A server's own message is never shown, because some repeat the credentials. */
import { messageOf } from '../../base/errors.ts';
import { ConnectionError } from '../contract.ts';
import type { HttpResponse } from './http-client.ts';
import type { BucketAddress } from './parse-url.ts';

const TRANSIENT_STATUSES = [200, 408, 429, 500, 502, 503, 504];
/** `NoSuchUpload` answers the repeated completion of an upload whose first answer was lost. */
const TRANSIENT_CODES = ['RequestTimeout', 'OperationAborted', 'NoSuchUpload'];

const RENEW = 'store a new key and token with: feitian connection set NAME';
const EXPIRED = `the connection's session token has expired; ${RENEW}`;

const ADVICE = new Map([
  ['ExpiredToken', EXPIRED],
  ['TokenRefreshRequired', EXPIRED],
  ['NoSuchBucket', 'there is no such bucket'],
  ['InvalidAccessKeyId', "check the key in the connection's URL"],
  ['SignatureDoesNotMatch', "check the secret in the connection's URL"],
  ['AccessDenied', "check that the connection's URL has a key with this right"],
  ['AuthorizationHeaderMalformed', "check the region in the connection's URL"],
  ['RequestTimeTooSkewed', "check the clocks of the cluster's nodes"],
  ['InvalidObjectState', 'restore the object from its archive first'],
]);

export const describeBucket = ({ name, root }: BucketAddress): string => `the bucket ${name} at ${root.host}`;

export function responseFailure(address: BucketAddress, action: string, { status, headers, body }: HttpResponse): ConnectionError {
  const code = /<Code>([A-Za-z]{1,50})<\/Code>/.exec(body.toString())?.[1] ?? `status ${status}`;
  const region = /^[\w-]{1,50}$/.exec(`${headers['x-amz-bucket-region'] ?? ''}`)?.[0];
  let advice = ADVICE.get(code);
  // Services have different codes for a bad token, and the answer to HEAD has none.
  if (address.credentials?.sessionToken && [400, 401, 403].includes(status) && (!advice || code === 'InvalidAccessKeyId'))
    advice = `if the connection's session token is wrong or has expired, ${RENEW}`;
  if (status >= 300 && status < 400) advice = "redirects are not followed, so check the endpoint and the region in the connection's URL";
  if (status <= 400 && advice !== EXPIRED && region && region !== address.region) advice = `set region=${region} in the connection's URL`;
  return new ConnectionError(
    TRANSIENT_STATUSES.includes(status) || TRANSIENT_CODES.includes(code) ? 'Unavailable' : 'Refused',
    `${describeBucket(address)} answered a request to ${action} with ${code}${advice ? `; ${advice}` : ''}`,
  );
}

export function networkFailure(address: BucketAddress, error: unknown): ConnectionError {
  const { code = messageOf(error) } = error as NodeJS.ErrnoException;
  if (/CERT|VERIFY/.test(code))
    return new ConnectionError('Refused', `${describeBucket(address)} has a certificate that is not trusted: ${code}`);

  const advice = code === 'ECONNREFUSED' ? "; check the endpoint, and that the sandbox's firewall does not close it" : '';
  return new ConnectionError('Unavailable', `${describeBucket(address)} can't be reached: ${code}${advice}`);
}

export const protocolFailure = (address: BucketAddress, problem: string): ConnectionError =>
  new ConnectionError('Refused', `${describeBucket(address)} ${problem}; check that the endpoint is that of an S3 service`);
