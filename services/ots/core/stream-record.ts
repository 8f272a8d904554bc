/** The change records of a table's stream (DynamoDB Streams). */
import type { Item } from '../contract.ts';
import { REGION } from './describe.ts';
import { type KeySchema, keyNames, type StreamSettings } from './table.ts';
import { itemBytes, pick } from './value.ts';

export const RECORDS_KEPT_MS = 24 * 3_600_000;

export interface StreamRecord {
  readonly eventName: 'INSERT' | 'MODIFY' | 'REMOVE';
  readonly Keys: Item;
  readonly OldImage?: Item | undefined;
  readonly NewImage?: Item | undefined;
  /** The item was removed because its TTL had passed. */
  readonly isExpiry?: boolean | undefined;
}

export function recordOf(table: KeySchema, { view }: StreamSettings, before: Item | undefined, after: Item | undefined): StreamRecord {
  return {
    eventName: !before ? 'INSERT' : after ? 'MODIFY' : 'REMOVE',
    Keys: pick((after ?? before)!, keyNames(table)),
    OldImage: view.includes('OLD') ? before : undefined,
    NewImage: view.includes('NEW') ? after : undefined,
  };
}

/** Clients expect sequence numbers of at least 21 digits, and compare them as numbers or as text. */
const SEQUENCE_BASE = 10n ** 20n;

export const formatSequence = (sequence: number): string => String(SEQUENCE_BASE + BigInt(sequence));

export const parseSequence = (text: string): number | undefined => (/^10{4}\d{16}$/.test(text) ? Number(text.slice(5)) : undefined);

export function describeRecord(
  { eventName, isExpiry, ...images }: StreamRecord,
  { streamId, view, sequence, atMs }: { streamId: number; view: StreamSettings['view']; sequence: number; atMs: number },
): object {
  return {
    eventID: [streamId, sequence].map((number) => number.toString(16).padStart(16, '0')).join(''),
    eventName,
    eventVersion: '1.1',
    eventSource: 'aws:dynamodb',
    awsRegion: REGION,
    dynamodb: {
      ...images,
      ApproximateCreationDateTime: Math.floor(atMs / 1_000),
      SequenceNumber: formatSequence(sequence),
      SizeBytes: itemBytes(images.Keys) + itemBytes(images.OldImage) + itemBytes(images.NewImage),
      StreamViewType: view,
    },
    // Clients recognize TTL deletions by exactly this principal.
    userIdentity: isExpiry ? { Type: 'Service', PrincipalId: 'dynamodb.amazonaws.com' } : undefined,
  };
}
