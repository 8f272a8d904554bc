import type { Credential } from './credential.ts';
import { SignatureError } from './signature-error.ts';

/** A parsed AWS Signature Version 4, from the `Authorization` header or the query. */
export interface Signature extends Credential {
  /** When the request was signed, such as `20130524T000000Z`. */
  readonly timestamp: string;
  readonly signedHeaders: readonly string[];
  readonly signature: string;
}

/** A server's expectations of a signature's scope and time. */
export interface ExpectedScope {
  /** AWS name of the service whose protocol the server speaks, such as `s3` or `dynamodb`. */
  readonly service: string;
  /** @default any */
  readonly region?: string;
  readonly nowMs: number;
}

/** Maximum clock skew between a client and this server. */
export const SKEW_MS_MAX = 15 * 60 * 1000;

/** Maximum lifetime of a presigned URL or POST form: one week. */
export const SIGNATURE_S_MAX = 7 * 24 * 60 * 60;

export const unsupportedVersion = (): SignatureError =>
  new SignatureError('InvalidRequest', 'The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.');
