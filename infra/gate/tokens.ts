/**
 * Temporal's tokens for tasks and for pages of histories are not signed, so a client could write one for any run whose ids it knows. The gate
 * therefore wraps the tokens that it hands out, and takes only those back.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';

export interface Task {
  taskQueue: string;
  workflowId: string;
  runId: string;
}

/** What the gate adds to each kind of token. */
interface Subjects {
  task: Task;
  page: null;
}

export const FOREIGN_TOKEN = 'its token does not come from the gate';

const SIGNATURE_BYTES = 32;

export const isSameSecret = (one: Uint8Array, other: Uint8Array): boolean => one.length === other.length && timingSafeEqual(one, other);

const signatureOf = (secret: Buffer, kind: keyof Subjects, content: Uint8Array): Buffer =>
  createHmac('sha256', secret).update(`${kind}\0`).update(content).digest();

export function wrapToken<Kind extends keyof Subjects>(secret: Buffer, kind: Kind, subject: Subjects[Kind], token: Uint8Array): Buffer {
  const content = Buffer.from(JSON.stringify([subject, Buffer.from(token).toString('base64')]));
  return Buffer.concat([signatureOf(secret, kind, content), content]);
}

export function unwrapToken<Kind extends keyof Subjects>(
  secret: Buffer,
  kind: Kind,
  wrapped: Uint8Array,
): { subject: Subjects[Kind]; token: Buffer } | undefined {
  const bytes = Buffer.from(wrapped);
  const content = bytes.subarray(SIGNATURE_BYTES);
  if (!isSameSecret(bytes.subarray(0, SIGNATURE_BYTES), signatureOf(secret, kind, content))) return undefined;
  const [subject, token] = JSON.parse(content.toString());
  return { subject, token: Buffer.from(token, 'base64') };
}

export function wrapPageToken<Page extends { nextPageToken?: Uint8Array | null }>(secret: Buffer, page: Page): Page {
  if (page.nextPageToken?.length) page.nextPageToken = wrapToken(secret, 'page', null, page.nextPageToken);
  return page;
}
