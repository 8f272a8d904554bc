/** What a node keeps of a function's failed call, and how `feitian job debug` reads it (debug/README.md). */

import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import type { BatchRequest } from './batch-contract.ts';
import { type FunctionProgram, FuxiError, type InstanceValues } from './contract.ts';
import type { UnitRange } from './files-contract.ts';

/** The operation on any one of these resources is enough. */
export interface InputRight {
  operation: string;
  resources: string[];
}

export interface FailedCall {
  /** It has the names of secrets, and none of their values. */
  request: BatchRequest & { program: FunctionProgram };
  instance: number;
  attempt: number;
  values?: InstanceValues | undefined;
  slice?: UnitRange | undefined;
  /** The rows `[from, to)` of the instance, if one batch has failed. */
  rows?: UnitRange | undefined;
  hasCheckpoint: boolean;
  timeZone: string;
  /** The first line of the failure. */
  headline: string;
  failedAtMs: number;
}

export const READ_BYTES_MAX = 4 << 20;

const callId = z.object({ runId: z.string().min(1), task: z.string().min(1), instance: z.int().nonnegative() });
export type CallId = z.output<typeof callId>;

/** Tubo serves it. The handlers check the caller's rights, because these are part of the record. */
export const failedCallsService = defineService('failed-calls', {
  errors: FuxiError,
  methods: {
    /** Without `instance`: the task's newest failed call on this node. */
    find: idempotentMethod({
      request: callId.partial({ instance: true }),
      response: z.object({ call: z.custom<FailedCall>().optional() }),
      access: 'identified',
    }),
    /** Reads an input file or a plan file by the path that it had for the call. Errors: InputNotFound. */
    read: idempotentMethod({
      request: callId.extend({ path: z.string(), offset: z.int().nonnegative(), length: z.int().nonnegative().max(READ_BYTES_MAX) }),
      response: z.object({}),
      replyAttachment: true,
      access: 'identified',
    }),
  },
});
