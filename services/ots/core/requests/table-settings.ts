/** Settings that a table gets from `CreateTable`, and that `UpdateTable` changes. */
import { invalid, invalidParameter } from '../errors.ts';
import type { Fields } from '../fields.ts';
import { type Definition, STREAM_VIEWS, type StreamSettings, type Throughput } from '../table.ts';
import { readThroughput } from './define-index.ts';

/** A field is undefined if the request does not mention it. */
export interface SettingsRequest {
  readonly billing: 'PROVISIONED' | 'PAY_PER_REQUEST' | undefined;
  readonly throughput: Throughput | undefined;
  readonly onDemand: Definition['onDemand'];
  readonly tableClass: string | undefined;
  readonly isProtected: boolean | undefined;
  readonly stream: { readonly isEnabled: boolean; readonly view: StreamSettings['view'] | undefined } | undefined;
}

/** These fields are rejected, because ignoring them would promise a feature that is missing. */
const UNSUPPORTED = {
  ReplicaUpdates: 'global tables',
  VectorIndexes: 'vector indexes',
  VectorIndexUpdates: 'vector indexes',
  ResourcePolicy: 'resource policies',
};

export function readSettings(fields: Fields): SettingsRequest {
  for (const [field, what] of Object.entries(UNSUPPORTED))
    if (fields.has(field)) throw invalid(`Feitian has no ${what}; leave out ${field}`);
  if (fields.object('SSESpecification')?.boolean('Enabled'))
    throw invalid('Feitian does not encrypt tables; leave out SSESpecification, and encrypt the disks of Postgres');
  const [maximums, stream] = [fields.object('OnDemandThroughput'), fields.object('StreamSpecification')?.require('StreamEnabled')];
  const given = ['MaxReadRequestUnits', 'MaxWriteRequestUnits'].filter((name) => maximums?.has(name));
  return {
    billing: fields.oneOf('BillingMode', ['PROVISIONED', 'PAY_PER_REQUEST']),
    throughput: readThroughput(fields),
    onDemand: given.length > 0 ? Object.fromEntries(given.map((name) => [name, maximums!.integer(name)])) : undefined,
    tableClass: fields.oneOf('TableClass', ['STANDARD', 'STANDARD_INFREQUENT_ACCESS']),
    isProtected: fields.boolean('DeletionProtectionEnabled'),
    stream: stream && { isEnabled: stream.boolean('StreamEnabled')!, view: stream.oneOf('StreamViewType', STREAM_VIEWS) },
  };
}

export const NO_THROUGHPUT = 'Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST';

export function withSettings<Old extends Definition>(old: Old, request: SettingsRequest, nowMs: number): Old {
  const { billing, throughput = old.throughput, tableClass = old.tableClass, isProtected = old.isProtected } = request;
  if (billing === 'PAY_PER_REQUEST' && request.throughput) throw invalidParameter(NO_THROUGHPUT);
  // -1 removes a maximum.
  const maximums = Object.entries({ ...old.onDemand, ...request.onDemand }).filter(([, units]) => units !== -1);
  const onDemand = maximums.length > 0 ? Object.fromEntries(maximums) : undefined;
  const stream = request.stream ? streamAfter(old, request.stream, nowMs) : old.stream;
  return { ...old, throughput: billing === 'PAY_PER_REQUEST' ? undefined : throughput, onDemand, tableClass, isProtected, stream };
}

function streamAfter(
  old: Definition,
  { isEnabled, view }: NonNullable<SettingsRequest['stream']>,
  nowMs: number,
): StreamSettings | undefined {
  if (!isEnabled) return undefined;
  // A new stream would end the one that clients are reading.
  if (old.stream) throw invalid('Table already has an enabled stream');
  return { label: new Date(nowMs).toISOString().slice(0, -1), view: view ?? 'NEW_AND_OLD_IMAGES' };
}

const TAGS_MAX = 50;

/** Merges the request's tags into the table's. */
export function withTags(old: Definition['tags'], fields: Fields): Definition['tags'] {
  const tags = new Map(old.map(({ Key, Value }) => [Key, Value]));
  for (const tag of fields.objects('Tags') ?? []) {
    const [key = '', value = ''] = [tag.text('Key'), tag.text('Value')];
    if (key.length < 1 || key.length > 128) throw invalidParameter('Tag key must be between 1 and 128 characters');
    if (value.length > 256) throw invalidParameter('Tag value must be between 0 and 256 characters');
    tags.set(key, value);
  }
  if (tags.size > TAGS_MAX) throw invalidParameter(`Too many tags: ${tags.size}, limit is ${TAGS_MAX}`);
  return [...tags].map(([Key, Value]) => ({ Key, Value }));
}
