import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { KeyHolder } from '../../access-keys/client.ts';
import type { Checksum, ChecksumAlgorithm } from '../store-contract.ts';
import type { RequestAudit } from './request-audit.ts';

/** An S3 request whose URL is parsed, but whose signature is not checked yet. */
export interface Incoming {
  readonly message: IncomingMessage;
  /** Request id, sent in `x-amz-request-id` and logged. */
  readonly id: string;
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
  /** The path and query as sent, still encoded, because signatures cover that form. `rawQuery` has no question mark. */
  readonly rawPath: string;
  readonly rawQuery: string;
  /** Decoded query parameters. For a repeated name, the first value. */
  readonly query: ReadonlyMap<string, string>;
  readonly bucket?: string;
  readonly key?: string;
  /** Whether the request came to the bucket's website host. */
  readonly isForWebsite?: boolean;
}

/** The body, without the framing of signed chunks. It can be read once. Reading fails with an S3Error if a signature, length or checksum is wrong. */
export interface Body extends AsyncIterable<Buffer> {
  /** Payload size without framing, if the client declares it. */
  readonly size?: number;
  /** MD5 of the payload in hex. Set once the body is read. */
  readonly md5: string;
  /** The checksum that the client sent, or that `calculate` asked for. Set once the body is read. */
  readonly checksum?: Checksum;
  /** The algorithm of the checksum that the client sends, in a header or a trailer. */
  readonly checksumAlgorithm?: ChecksumAlgorithm;
  /** Makes the body compute a checksum. Call this before reading if one is needed and the client sends none. */
  calculate(algorithm: ChecksumAlgorithm): void;
}

export interface S3Request extends Incoming {
  /** Undefined for an anonymous request. */
  readonly caller?: KeyHolder;
  readonly body: Body;
}

/** Is told what becomes known about a request while it is answered. */
export interface RequestObserver {
  readonly audit: RequestAudit;
  onCall(action: string): void;
  onSigner(caller: KeyHolder): void;
}
