import { messageOf } from '../../base/errors.ts';

/** An error that concerns a single object in `ossImport`, the workflow that copies objects from another S3 service. */
export class ObjectFailure extends Error {}

const REASONS: Readonly<Record<string, string>> = {
  InvalidObjectState: 'it is archived; restore it there first',
  NoSuchKey: 'it was removed meanwhile',
  PreconditionFailed: 'it was changed meanwhile',
};

/** Errors about the access key, the clock or the bucket, which would be the same for all objects. */
const GLOBAL_ERRORS = [
  'AccountProblem',
  'AllAccessDisabled',
  'AuthorizationHeaderMalformed',
  'ExpiredToken',
  'InvalidAccessKeyId',
  'InvalidToken',
  'NoSuchBucket',
  'RequestTimeTooSkewed',
  'SignatureDoesNotMatch',
  'TokenRefreshRequired',
];

const isTemporary = (status: number): boolean => status >= 500 || status === 408 || status === 429;

/** The service may be starting, or the network may be down. Other errors, such as an unknown host or a bad certificate, need an operator. */
const TEMPORARY_CODES = ['EAI_AGAIN', 'ECONNREFUSED', 'ECONNRESET', 'EHOSTUNREACH', 'ENETUNREACH', 'EPIPE', 'ETIMEDOUT'];

interface ServiceError {
  readonly name?: string;
  readonly message?: string;
  readonly code?: string;
  /** The S3 client adds this to every request error. The status is absent if there was no response. */
  readonly $metadata?: { readonly httpStatusCode?: number };
}

/** Describes an error of the source service, and whether it is temporary. Undefined if the error comes from elsewhere. */
export function failureOfService(error: unknown): { reason: string; isTemporary: boolean } | undefined {
  const { name = '', code = '', message, $metadata } = error as ServiceError;
  if (!$metadata) return undefined;
  const what = message || code || name;
  const { httpStatusCode: status } = $metadata;
  if (status === undefined)
    return { reason: `cannot be reached: ${what}`, isTemporary: name === 'TimeoutError' || TEMPORARY_CODES.includes(code) };
  if (isTemporary(status)) return { reason: `answers with status ${status}: ${what}`, isTemporary: true };
  if (name === 'NoSuchBucket') return { reason: 'refused: the source bucket does not exist', isTemporary: false };
  const hint = name === 'AuthorizationHeaderMalformed' || name === 'PermanentRedirect' ? '; name its region with --region' : '';
  return { reason: `refused: ${what}${hint}`, isTemporary: false };
}

/** Why this one object can't be copied. Undefined if the error concerns all objects, or is temporary. */
export function objectFailureReason(error: unknown): string | undefined {
  if (error instanceof ObjectFailure) return error.message;
  const { name = '', $metadata } = error as ServiceError;
  const status = $metadata?.httpStatusCode ?? 500;
  if (status < 400 || status === 401 || isTemporary(status) || GLOBAL_ERRORS.includes(name)) return undefined;
  return REASONS[name] ?? messageOf(error);
}
