import type { IncomingMessage } from 'node:http';
import { accessKeyActor } from '../../access-keys/client.ts';
import { type Access, type AuditLog, LOGIN } from '../../audit/contract.ts';
import { clientAddress } from '../../base/client-address.ts';
import { S3Error } from '../error.ts';

const READ = /^s3:(Get|List)/;

/** Writes one request to the audit log. Only error codes are recorded, because messages and details can quote signatures. */
export class RequestAudit {
  /** The access key that has signed the request. */
  signer: string | undefined;
  readonly #log: AuditLog | undefined;
  readonly #cluster: string;
  readonly #address: string;

  constructor(log: AuditLog | undefined, cluster: string, message: IncomingMessage) {
    this.#log = log;
    this.#cluster = cluster;
    this.#address = clientAddress(message);
  }

  /** Runs a check of rights, and records its result. */
  check(action: string, bucket: string | undefined, key: string | undefined, authorize: () => void): void {
    try {
      authorize();
    } catch (error) {
      throw this.refused(action, bucket, key, error);
    }
    this.allowed(action, bucket, key);
  }

  /** Reads are counted by bucket. */
  allowed(action: string, bucket?: string, key?: string): void {
    this.#record(this.signer, { action, resource: this.#resource(bucket, READ.test(action) ? undefined : key) });
  }

  /** @returns the error */
  refused(action: string, bucket: string | undefined, key: string | undefined, error: unknown): unknown {
    if (!(error instanceof S3Error)) return error;
    const accessKeyId = action === LOGIN ? error.details.AWSAccessKeyId : this.signer;
    this.#record(accessKeyId, { action, resource: this.#resource(bucket, key), refusal: error.code });
    return error;
  }

  recordCatalogue(accessKeyId: string | undefined, access: Access): void {
    this.#log?.record('iceberg', accessKeyActor(accessKeyId, this.#address), access);
  }

  #record(accessKeyId: string | undefined, access: Access): void {
    this.#log?.record('s3', accessKeyActor(accessKeyId, this.#address), access);
  }

  #resource(bucket = '', key?: string): string {
    return `oss://${this.#cluster}/${bucket}${key === undefined ? '' : `/${key}`}`;
  }
}
