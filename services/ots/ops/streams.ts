/**
 * The calls of DynamoDB Streams. A stream has one shard. An iterator is the stream's ARN and the last sequence number read, so it never expires. A
 * stream has the records after the sequence number `trimmed`, up to `last`.
 */
import { and, eq } from 'drizzle-orm';
import { OtsError } from '../contract.ts';
import { describeKeys, streamArn } from '../core/describe.ts';
import { invalid, invalidParameter, notFound } from '../core/errors.ts';
import { describeRecord, formatSequence, parseSequence } from '../core/stream-record.ts';
import type { StreamSettings } from '../core/table.ts';
import { canResumeAfter, positionBefore, readRecords, type Stream } from '../store/streams.ts';
import { streams } from '../tables.ts';
import { type Call, may, type Operation, requireRight } from './call.ts';

const [STREAMS_MAX, RECORDS_MAX] = [100, 1_000];
const STREAM_ARN = /^arn:aws:dynamodb:[^:]*:[^:]*:table\/([\w.-]+)\/stream\/([\w:.-]+)$/;
const ITERATOR = /^(.+)\|(\d{1,16})$/;

const arnOf = ({ tableName, label }: Stream): string => streamArn(tableName, label);
const shardOf = ({ id }: Stream): string => `shardId-${String(id).padStart(20, '0')}-00000000`;
const iteratorOf = (stream: Stream, after: number): string => `${arnOf(stream)}|${after}`;

async function streamFor(call: Call, arn: string): Promise<Stream> {
  const [, tableName, label] = STREAM_ARN.exec(arn) ?? [];
  if (!tableName || !label) throw notFound(`Stream: ${arn}`);
  requireRight(call, ['read'], tableName);
  const [stream] = await call.store.db
    .select()
    .from(streams)
    .where(and(eq(streams.tableName, tableName), eq(streams.label, label)));
  if (!stream) throw notFound(`Stream: ${arn}`);
  return stream;
}

/** Tells a reader that it has missed trimmed (expired) records, or that records it has read were lost in a restore. */
const lostPositionError = ({ trimmed }: Stream, sequence: number): OtsError =>
  new OtsError(
    'TrimmedDataAccessException',
    sequence <= trimmed
      ? 'The operation attempted to read past the oldest stream record in a shard'
      : 'The stream has no record with this number. Perhaps the database was restored to an earlier time. Read the table again, and then its stream',
  );

async function checkPosition(call: Call, stream: Stream, after: number): Promise<void> {
  if (!(await canResumeAfter(call.store.db, stream.id, after))) throw lostPositionError(stream, after);
}

export const listStreams: Operation = async (call, fields) => {
  const [name, after] = [fields.name('TableName'), fields.text('ExclusiveStartStreamArn')];
  const limit = fields.integer('Limit', { min: 1, max: STREAMS_MAX }) ?? STREAMS_MAX;
  fields.throwIfInvalid();
  const all = await call.store.db
    .select()
    .from(streams)
    .where(name === undefined ? undefined : eq(streams.tableName, name));
  const found = all
    .filter((stream) => may(call, ['read'], stream.tableName) && arnOf(stream) > (after ?? ''))
    .map((stream) => ({ StreamArn: arnOf(stream), TableName: stream.tableName, StreamLabel: stream.label }))
    .sort((a, b) => (a.StreamArn < b.StreamArn ? -1 : 1));
  return { Streams: found.slice(0, limit), LastEvaluatedStreamArn: found.length > limit ? found[limit - 1]!.StreamArn : undefined };
};

export const describeStream: Operation = async (call, fields) => {
  fields.require('StreamArn').throwIfInvalid();
  const stream = await streamFor(call, fields.text('StreamArn')!);
  const { trimmed, last, endedAt } = stream;
  // An ending number tells readers that the shard is closed.
  const range = { StartingSequenceNumber: formatSequence(trimmed + 1), EndingSequenceNumber: endedAt ? formatSequence(last) : undefined };
  const isLeftOut = fields.has('ShardFilter') || (fields.text('ExclusiveStartShardId') ?? '') >= shardOf(stream);
  return {
    StreamDescription: {
      StreamArn: arnOf(stream),
      StreamLabel: stream.label,
      StreamStatus: endedAt ? 'DISABLED' : 'ENABLED',
      StreamViewType: stream.view,
      CreationRequestDateTime: Date.parse(`${stream.label}Z`) / 1_000,
      TableName: stream.tableName,
      KeySchema: describeKeys(JSON.parse(stream.keys)),
      Shards: isLeftOut ? [] : [{ ShardId: shardOf(stream), SequenceNumberRange: range }],
    },
  };
};

export const getShardIterator: Operation = async (call, fields) => {
  fields.require('StreamArn', 'ShardId', 'ShardIteratorType');
  const type = fields.oneOf('ShardIteratorType', ['AFTER_SEQUENCE_NUMBER', 'LATEST', 'AT_SEQUENCE_NUMBER', 'TRIM_HORIZON']);
  const number = fields.text('SequenceNumber', { min: 21, max: 40 });
  fields.throwIfInvalid();
  const stream = await streamFor(call, fields.text('StreamArn')!);
  if (fields.text('ShardId') !== shardOf(stream)) throw notFound('Shard does not exist');
  if (type === 'LATEST' || type === 'TRIM_HORIZON') {
    if (number !== undefined) throw invalidParameter('SequenceNumber should not be passed for this iterator type');
    return { ShardIterator: iteratorOf(stream, type === 'LATEST' ? stream.last : stream.trimmed) };
  }
  if (number === undefined) throw invalidParameter('SequenceNumber cannot be null');
  const sequence = parseSequence(number);
  if (sequence === undefined) throw invalid('Invalid SequenceNumber for the shard');
  // The shard's `StartingSequenceNumber` belongs to no record, so handle it separately.
  if (sequence === stream.trimmed + 1 && type === 'AT_SEQUENCE_NUMBER') return { ShardIterator: iteratorOf(stream, stream.trimmed) };
  const after = type === 'AT_SEQUENCE_NUMBER' ? await positionBefore(call.store.db, stream.id, sequence) : sequence;
  if (after === undefined) throw lostPositionError(stream, sequence);
  await checkPosition(call, stream, after);
  return { ShardIterator: iteratorOf(stream, after) };
};

export const getRecords: Operation = async (call, fields) => {
  const limit = fields.require('ShardIterator').integer('Limit', { min: 1, max: RECORDS_MAX }) ?? RECORDS_MAX;
  fields.throwIfInvalid();
  const [, arn, position] = ITERATOR.exec(fields.text('ShardIterator')!) ?? [];
  if (!arn) throw invalid('Invalid shard iterator');
  const [stream, after] = [await streamFor(call, arn), Number(position)];
  await call.limits.admit('read', 1, stream.tableName, call.caller.accessKeyId);
  const isAtEnd = after === stream.last;
  const records = isAtEnd ? [] : await readRecords(call.store.db, stream.id, after, limit);
  // Checked after the read, because records may be trimmed meanwhile.
  if (!isAtEnd) await checkPosition(call, stream, after);
  const next = records.at(-1)?.sequence ?? after;
  const about = { streamId: stream.id, view: stream.view as StreamSettings['view'] };
  return {
    Records: records.map(({ record, ...metadata }) => describeRecord(record, { ...about, ...metadata })),
    NextShardIterator: stream.endedAt && next === stream.last ? undefined : iteratorOf(stream, next),
  };
};
