/** Parses the URL of a connection to a bucket. Messages repeat nothing of a malformed URL, because any part of it may be the secret. */
import { tryOr } from '../../base/errors.ts';
import { isPathStyle } from '../../base/s3-settings.ts';
import { ConnectionError } from '../contract.ts';

export interface BucketAddress {
  name: string;
  /** The bucket's HTTP address. It ends with a slash. */
  root: URL;
  /** Empty, or ends with a slash. */
  prefix: string;
  region: string;
  /** Absent for anonymous access. */
  credentials?: { accessKeyId: string; secretAccessKey: string; sessionToken?: string };
}

/** Unlike in a standard URL, the secret may have an unescaped `/`, as those of AWS often do. */
const FORM = /^s3:\/\/(?:([^:@/?#\s]+):([^@?#\s]+)@)?(\w[\w.-]*)(?:\/([^@?#\n]*))?(?:\?([^@#\s]*))?$/;
const OPTIONS = ['endpoint', 'region', 'addressing', 'token'];

function refuse(problem: string): never {
  throw new ConnectionError('Refused', `the URL of a bucket ${problem}`);
}

const decode = (text: string): string => tryOr(() => decodeURIComponent(text), undefined) ?? refuse('must have each "%" written as %25');

export function parseBucketUrl(url: string): BucketAddress {
  const [, key, secret = '', name = '', path = '', query = ''] =
    FORM.exec(url) ??
    refuse('must be like s3://KEY:SECRET@bucket/prefix?endpoint=https://host&region=name; percent-encode any other @, ?, # and %');
  // A session token is in Base64, so its `+` is no space.
  const options = new URLSearchParams(query.replaceAll('+', '%2B'));
  if (options.size !== OPTIONS.filter((option) => options.has(option)).length)
    refuse('can have only the options "endpoint", "region", "addressing" and "token", each once');
  const region = options.get('region') ?? 'us-east-1';
  if (!/^[\w-]+$/.test(region)) refuse('must have a region such as eu-west-1');
  const sessionToken = options.get('token');
  if (sessionToken !== null && !key) refuse('must have the KEY:SECRET that belongs to its token');
  if (sessionToken !== null && !/^[!-~]+$/.test(sessionToken))
    refuse('must have a token of ASCII characters without spaces, or no "token"');
  return {
    name,
    root: rootOf(name, region, options.get('endpoint'), options.get('addressing')),
    prefix: asDirectory(decode(path)),
    region,
    ...(key && { credentials: { accessKeyId: decode(key), secretAccessKey: decode(secret), ...(sessionToken && { sessionToken }) } }),
  };
}

export const asDirectory = (prefix: string): string => (prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`);

function rootOf(bucket: string, region: string, endpoint: string | null, addressing: string | null): URL {
  const server = URL.parse(endpoint ?? `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`);
  if (!server || !/^https?:$/.test(server.protocol) || server.href !== server.origin + server.pathname)
    refuse('must have an endpoint such as https://storage.example.com:9000');
  if (addressing !== null && addressing !== 'path' && addressing !== 'virtual') refuse('must have addressing=path or addressing=virtual');
  const virtual = `${server.protocol}//${bucket}.${server.host}/`;
  if (addressing === 'virtual' && (URL.parse(virtual)?.href !== virtual || server.pathname !== '/'))
    refuse('can have addressing=virtual only with a bucket in lowercase, and an endpoint that has a host name and no path');
  // Amazon's wildcard certificates don't cover a name with dots.
  const prefersPath = endpoint === null ? /[^a-z0-9-]/.test(bucket) : isPathStyle(endpoint);
  const isInPath = addressing === null ? prefersPath : addressing === 'path';
  return new URL(isInPath ? `${asDirectory(server.href)}${bucket}/` : virtual);
}
