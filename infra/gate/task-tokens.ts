/**
 * Temporal's task tokens are not signed, so a client could write one for any task whose ids it knows. The gate therefore wraps the tokens that it
 * hands out, and takes only those back.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';

export interface Task {
  taskQueue: string;
  workflowId: string;
  runId: string;
}

const SIGNATURE_BYTES = 32;

export const isSameSecret = (one: Uint8Array, other: Uint8Array): boolean => one.length === other.length && timingSafeEqual(one, other);

const signatureOf = (secret: Buffer, content: Uint8Array): Buffer => createHmac('sha256', secret).update('task\0').update(content).digest();

export function wrapToken(secret: Buffer, task: Task, token: Uint8Array): Buffer {
  const content = Buffer.from(JSON.stringify([task, Buffer.from(token).toString('base64')]));
  return Buffer.concat([signatureOf(secret, content), content]);
}

export function unwrapToken(secret: Buffer, wrapped: Uint8Array): { task: Task; token: Buffer } | undefined {
  const bytes = Buffer.from(wrapped);
  const content = bytes.subarray(SIGNATURE_BYTES);
  if (!isSameSecret(bytes.subarray(0, SIGNATURE_BYTES), signatureOf(secret, content))) return undefined;
  const [task, token] = JSON.parse(content.toString());
  return { task, token: Buffer.from(token, 'base64') };
}
