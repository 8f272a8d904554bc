import type { Actor } from '../../services/audit/contract.ts';
import type { Capability } from '../../services/zhongkui/contract.ts';
import type { Principal } from '../../workflows/rights/needs.ts';
import type { Stamp } from '../../workflows/rights/stamp.ts';

/** Answers 200 without a key, or 503 while the gate cannot reach Nuwa. */
export const HEALTH_ROUTE = '/feitian/health';

/** A failed call: the gate's own refusal, or Temporal's answer. */
export class GateError extends Error {
  readonly code: number;
  /** An encoded `google.rpc.Status`, from which SDKs read the type of Temporal's error. */
  readonly details: Buffer | undefined;

  constructor(code: number, message: string, details?: Buffer) {
    super(message);
    this.code = code;
    this.details = details;
  }
}

/** A principal in whose name workflows can be started. */
export interface Author extends Principal {
  capabilities: readonly Capability[];
  stamp: Stamp;
}

export interface GateCaller extends Author {
  actor: Actor;
  /** Calls `end` if the key is revoked or loses a right. @returns a function that stops watching */
  watch(end: (reason: string) => void): () => void;
}

export interface CallOptions {
  deadlineMs?: number | undefined;
  /** Headers for Temporal, such as the SDK's name. */
  metadata?: Record<string, string>;
}

/** All methods throw GateError. `address` is the client's, for the audit log. */
export interface Gate {
  /** Records the login, also a refused one. `stamp.accessKeyId` of the result is set if the API key is an access key. */
  logIn(apiKey: string, address: string): Promise<GateCaller>;
  /** For a client that has already proved to have this access key. */
  callerOfKey(accessKeyId: string, address: string): Promise<GateCaller>;
  /** The id of a member's access key, by the name that `key create --team` was given. */
  keyOfUser(name: string): Promise<string | undefined>;
  /** Checks a call such as `ListWorkflowExecutions`, and passes it on. Request and response are messages of @temporalio/proto. */
  call(caller: GateCaller, method: string, request: object, signal: AbortSignal, options?: CallOptions): Promise<object>;
  /** The current key for signatures, the same at all gates of a cluster. */
  secret(): Buffer;
}
