/** HTTP status by error type of Iceberg's REST protocol. Clients choose their exception by the type. */
const STATUS = {
  BadRequestException: 400,
  NotAuthorizedException: 401,
  ForbiddenException: 403,
  NoSuchNamespaceException: 404,
  NoSuchTableException: 404,
} as const;

/** An error response of the Iceberg catalogue. */
export class IcebergError extends Error {
  override readonly name = 'IcebergError';
  readonly type: keyof typeof STATUS;
  /** The key that a refused client has named, for the audit log. */
  readonly accessKeyId: string | undefined;

  constructor(type: keyof typeof STATUS, message: string, accessKeyId?: string) {
    super(message);
    this.type = type;
    this.accessKeyId = accessKeyId;
  }

  get status(): number {
    return STATUS[this.type];
  }

  get forCatalogue(): object {
    return { error: { message: this.message, type: this.type, code: this.status } };
  }

  /** The body in OAuth 2.0 format, for the token endpoint. */
  get forToken(): object {
    return { error: this.status === 401 ? 'invalid_client' : 'unsupported_grant_type', error_description: this.message };
  }
}
