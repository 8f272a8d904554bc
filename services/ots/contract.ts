import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { defineService, idempotentMethod, method } from '../kuafu/contract.ts';

/** OTS is a key-value table store: DynamoDB's protocol over HTTP, and the same calls over Kuafu. Rights are on `ots://<cluster>/<table>`. */
export const OTS_SERVICE = 'ots';

/** An attribute value, with exactly one field set. It is canonical: numbers in plain notation, bytes in base64, sets sorted. */
export interface Value {
  readonly S?: string;
  readonly N?: string;
  readonly B?: string;
  readonly BOOL?: boolean;
  readonly NULL?: true;
  readonly SS?: readonly string[];
  readonly NS?: readonly string[];
  readonly BS?: readonly string[];
  readonly L?: readonly Value[];
  readonly M?: Item;
}

/** Any string can name an attribute, even `__proto__`. So read attributes with `attribute` of core/value.ts, and never assign to an item. */
export interface Item {
  readonly [name: string]: Value;
}

/** DynamoDB's error names, because clients match on them. */
export const OTS_CODES = [
  'AccessDeniedException',
  'ConditionalCheckFailedException',
  'ExportConflictException',
  'ExportNotFoundException',
  'IdempotentParameterMismatchException',
  'ImportConflictException',
  'ImportNotFoundException',
  'IncompleteSignatureException',
  'InternalServerError',
  'InvalidExportTimeException',
  'InvalidRestoreTimeException',
  'InvalidSignatureException',
  'LimitExceededException',
  'MissingAuthenticationTokenException',
  'PointInTimeRecoveryUnavailableException',
  'ContinuousBackupsUnavailableException',
  'ProvisionedThroughputExceededException',
  'RequestLimitExceeded',
  'ResourceInUseException',
  'ResourceNotFoundException',
  'SerializationException',
  'ServiceUnavailable',
  'TableAlreadyExistsException',
  'TableNotFoundException',
  'TransactionCanceledException',
  'TrimmedDataAccessException',
  'UnknownOperationException',
  'UnrecognizedClientException',
  'ValidationException',
] as const;
export type OtsCode = (typeof OTS_CODES)[number];

/** `details` are extra fields of the response, such as `CancellationReasons`. */
export class OtsError extends FeitianError<OtsCode> {
  static readonly codes = OTS_CODES;
  /** Subclasses keep this name, because Kuafu identifies errors by name. */
  override readonly name = 'OtsError';
}

const perSecond = z.int().min(1).max(1_000_000_000).nullable();

/** Rate limit of a table or an access key: reads and writes per second, on each frontend. Null means unlimited. */
export const limitSchema = z.object({ kind: z.enum(['table', 'key']), name: z.string().min(1), reads: perSecond, writes: perSecond });
export type Limit = z.output<typeof limitSchema>;

export const otsService = defineService(OTS_SERVICE, {
  errors: OtsError,
  methods: {
    /** One call of DynamoDB's protocol, such as `GetItem`, with the rights of the caller. Request and answer are JSON. */
    call: method({
      request: z.object({ action: z.string(), request: z.string() }),
      response: z.object({ answer: z.string() }),
      access: 'identified',
    }),
    /** Sets a rate limit. Needs `admin` on the table, or on all tables for an access key. Errors: AccessDeniedException, ResourceNotFoundException. */
    setLimit: idempotentMethod({ request: limitSchema, access: 'identified' }),
    /** Lists the limits that the caller is allowed to set. */
    limits: idempotentMethod({ response: z.object({ limits: z.array(limitSchema) }), access: 'identified' }),
  },
});
