/** SQLSTATE codes that the protocol server raises itself, named after appendix A of the Postgres manual. */
export const SQL_STATES = {
  successfulCompletion: '00000',
  warning: '01000',
  commitOutcomeUnknown: '08007',
  protocolViolation: '08P01',
  featureNotSupported: '0A000',
  invalidText: '22P02',
  invalidBinary: '22P03',
  badCopyFormat: '22P04',
  invalidEncoding: '22021',
  outOfRange: '22003',
  invalidParameterValue: '22023',
  activeTransaction: '25001',
  noActiveTransaction: '25P01',
  failedTransaction: '25P02',
  idleInTransaction: '25P03',
  unknownStatement: '26000',
  invalidPassword: '28P01',
  invalidAuthorization: '28000',
  unknownCursor: '34000',
  unknownSavepoint: '3B001',
  duplicateCursor: '42P03',
  duplicateStatement: '42P05',
  undefinedObject: '42704',
  syntaxError: '42601',
  tooManyConnections: '53300',
  limitExceeded: '53400',
  notInPrerequisiteState: '55000',
  cannotChangeSetting: '55P02',
  queryCancelled: '57014',
  adminShutdown: '57P01',
  cannotConnectNow: '57P03',
  idleSession: '57P05',
  internalError: 'XX000',
} as const;

export interface ErrorFields {
  readonly sqlState: string;
  readonly message: string;
  /** 1-based character position in the query. */
  readonly position?: number | undefined;
  readonly hint?: string | undefined;
  readonly detail?: string | undefined;
  /** The Postgres source function that would report this error. Some drivers check it. */
  readonly routine?: string | undefined;
}

/** An error in the form sent to Postgres clients. */
export class PostgresError extends Error implements ErrorFields {
  readonly sqlState: string;
  readonly position: number | undefined;
  readonly hint: string | undefined;
  readonly detail: string | undefined;
  readonly routine: string | undefined;

  /** `state` is a key of SQL_STATES, or a raw SQLSTATE. */
  constructor(
    state: keyof typeof SQL_STATES | { sqlState: string },
    message: string,
    more: Partial<ErrorFields> & { cause?: unknown } = {},
  ) {
    super(message, { cause: more.cause });
    this.name = 'PostgresError';
    this.sqlState = typeof state === 'string' ? SQL_STATES[state] : state.sqlState;
    this.position = more.position;
    this.hint = more.hint;
    this.detail = more.detail;
    this.routine = more.routine;
  }
}
