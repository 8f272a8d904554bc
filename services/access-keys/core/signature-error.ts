/** S3's error codes for bad signatures. Other protocols have their own names for some of them. */
export type SignatureCode =
  | 'AccessDenied'
  | 'AuthorizationHeaderMalformed'
  | 'AuthorizationQueryParametersError'
  | 'IncompleteBody'
  | 'InvalidAccessKeyId'
  | 'InvalidArgument'
  | 'InvalidChunkSizeError'
  | 'InvalidRequest'
  | 'InvalidToken'
  | 'MalformedTrailerError'
  | 'RequestTimeTooSkewed'
  | 'SignatureDoesNotMatch';

/** A request's signature is missing, malformed or wrong. Each service reports this in its own protocol's format. */
export class SignatureError extends Error {
  override readonly name = 'SignatureError';
  readonly code: SignatureCode;
  /** Human-readable message. Absent if the protocol has a standard message for this code. */
  readonly problem: string | undefined;
  readonly details: Readonly<Record<string, string>>;

  constructor(code: SignatureCode, problem?: string, details: Record<string, string> = {}) {
    super(problem ?? code);
    this.code = code;
    this.problem = problem;
    this.details = details;
  }
}
