/** Errors for rejected requests. Clients and their tests match on the messages, so these are DynamoDB's own, including its misspellings. */
import { OtsError } from '../contract.ts';

export const invalid = (message: string): OtsError => new OtsError('ValidationException', message);

export const invalidParameter = (message: string): OtsError => invalid(`One or more parameter values were invalid: ${message}`);

/** The error for JSON that does not have the shape of the request. */
export const malformed = (message: string): OtsError => new OtsError('SerializationException', message);

export const isInvalid = (error: unknown): error is OtsError => error instanceof OtsError && error.code === 'ValidationException';

export const notFound = (what?: string): OtsError =>
  new OtsError('ResourceNotFoundException', `Requested resource not found${what === undefined ? '' : `: ${what}`}`);

/** An error that DynamoDB raises while it deserializes the request. Its message is the same in all calls. */
export class EarlyValidationError extends OtsError {
  constructor(message: string) {
    super('ValidationException', message);
  }
}

export function violationsText(violations: readonly string[]): string {
  return `${violations.length} validation error${violations.length === 1 ? '' : 's'} detected: ${violations.join('; ')}`;
}

/** Runs `read`, and prefixes its errors with "1 validation error detected", as some calls such as `PutItem` do. */
export function withViolationPrefix<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw isInvalid(error) && !(error instanceof EarlyValidationError) ? new EarlyValidationError(violationsText([error.reason])) : error;
  }
}
