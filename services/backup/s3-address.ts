/** Parses addresses of object storage: `s3://bucket/prefix?endpoint=https://storage.example&region=eu-1`. */
import { BackupError } from './errors.ts';

export interface S3Address {
  bucket: string;
  /** Empty, or ends with a slash. */
  prefix: string;
  /** For services other than Amazon's. @default see `findS3Settings` */
  endpoint?: string;
  region?: string;
}

const OPTIONS = ['endpoint', 'region'];

export const isS3 = (address: string): boolean => address.startsWith('s3:');

/** Errors: BadStore. */
export function parseS3Address(address: string): S3Address {
  const url = URL.parse(address);
  if (!url?.hostname || url.protocol !== 's3:') throw badAddress(address, 'the format is s3://BUCKET/PREFIX');
  if (url.username || url.password) throw badAddress(address, 'it must not contain keys: use AWS_ACCESS_KEY_ID or ~/.aws/credentials');
  const unknown = [...url.searchParams.keys()].find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined) throw badAddress(address, `${JSON.stringify(unknown)} is not a known option: use ${OPTIONS.join(' or ')}`);
  const endpoint = url.searchParams.get('endpoint');
  if (endpoint && !/^https?:$/.test(URL.parse(endpoint)?.protocol ?? ''))
    throw badAddress(address, `the endpoint ${endpoint} is not a URL such as https://storage.example:9000`);
  const region = url.searchParams.get('region');
  const path = decodeURIComponent(url.pathname).replace(/^\/+|\/+$/g, '');
  return { bucket: url.hostname, prefix: path === '' ? '' : `${path}/`, ...(endpoint ? { endpoint } : {}), ...(region ? { region } : {}) };
}

const badAddress = (address: string, why: string): BackupError =>
  new BackupError('BadStore', `${address} is not a valid address of object storage: ${why}`);
