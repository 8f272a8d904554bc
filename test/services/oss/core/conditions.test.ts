import { describe, expect, test } from 'vitest';
import { checkDeleteConditions, checkReadConditions, isRangeWanted, writeCondition } from '../../../../services/oss/core/conditions.ts';
import { S3Error } from '../../../../services/oss/error.ts';
import type { ObjectVersion } from '../../../../services/oss/store-contract.ts';

const MODIFIED = Date.parse('2026-05-01T12:00:00.700Z');
const NOW = Date.parse('2026-05-02T00:00:00Z');
const version: ObjectVersion = {
  key: 'a',
  versionId: 'null',
  isLatest: true,
  isDeleteMarker: false,
  etag: 'abc',
  modifiedAtMs: MODIFIED,
  content: { size: 3, extents: [] },
  details: {},
};
const BEFORE = 'Fri, 01 May 2026 11:59:59 GMT';
const EXACT = 'Fri, 01 May 2026 12:00:00 GMT';
const FUTURE = 'Sun, 03 May 2026 00:00:00 GMT';

const outcome = (work: () => unknown): string => {
  try {
    work();
    return 'ok';
  } catch (error) {
    return error instanceof S3Error ? error.code : String(error);
  }
};

describe('a read', () => {
  test.each<[Record<string, string>, string]>([
    [{ 'if-match': '"abc"' }, 'ok'],
    [{ 'if-match': 'abc' }, 'ok'],
    [{ 'if-match': '*' }, 'ok'],
    [{ 'if-match': '"x", "abc"' }, 'ok'],
    [{ 'if-match': '"x"' }, 'PreconditionFailed'],
    [{ 'if-none-match': '"abc"' }, 'NotModified'],
    [{ 'if-none-match': 'W/"abc"' }, 'NotModified'],
    [{ 'if-none-match': '"x"' }, 'ok'],
    [{ 'if-modified-since': EXACT }, 'NotModified'],
    [{ 'if-modified-since': BEFORE }, 'ok'],
    [{ 'if-modified-since': FUTURE }, 'ok'],
    [{ 'if-modified-since': 'some day' }, 'ok'],
    [{ 'if-unmodified-since': EXACT }, 'ok'],
    [{ 'if-unmodified-since': BEFORE }, 'PreconditionFailed'],
    // Entity tags are exact, so they take the place of dates.
    [{ 'if-match': 'abc', 'if-unmodified-since': BEFORE }, 'ok'],
    [{ 'if-none-match': 'x', 'if-modified-since': EXACT }, 'ok'],
    [{ 'if-none-match': 'abc', 'if-unmodified-since': BEFORE }, 'PreconditionFailed'],
  ])('with %o: %s', (headers, expected) => {
    expect(outcome(() => checkReadConditions(headers, version, NOW))).toBe(expected);
  });
});

test.each([
  ['"abc"', true],
  ['abc', true],
  [EXACT, true],
  ['"x"', false],
  ['W/"abc"', false],
  [BEFORE, false],
  [FUTURE, false],
  ['some day', false],
])('a range with If-Range %s is sent: %s', (ifRange, isWanted) => {
  expect(isRangeWanted({ 'if-range': ifRange }, version)).toBe(isWanted);
});

describe('a write', () => {
  const marker = { ...version, isDeleteMarker: true };
  test.each<[Record<string, string>, ObjectVersion | undefined, string]>([
    [{ 'if-none-match': '*' }, undefined, 'ok'],
    [{ 'if-none-match': '*' }, marker, 'ok'],
    [{ 'if-none-match': '*' }, version, 'PreconditionFailed'],
    [{ 'if-match': '"abc"' }, version, 'ok'],
    [{ 'if-match': '"x"' }, version, 'PreconditionFailed'],
    [{ 'if-match': '"abc"' }, undefined, 'NoSuchKey'],
    [{ 'if-none-match': '"abc"' }, undefined, 'NotImplemented'],
    [{ 'if-none-match': '*', 'if-match': '"abc"' }, version, 'NotImplemented'],
  ])('with %o', (headers, current, expected) => {
    expect(outcome(() => writeCondition(headers)?.(current))).toBe(expected);
  });
});

test('a removal may expect entity tag, size and time', () => {
  expect(outcome(() => checkDeleteConditions({ etag: 'abc', size: '3', modifiedAt: EXACT }, version))).toBe('ok');
  expect(outcome(() => checkDeleteConditions({ size: '4' }, version))).toBe('PreconditionFailed');
  expect(outcome(() => checkDeleteConditions({ modifiedAt: BEFORE }, version))).toBe('PreconditionFailed');
  expect(outcome(() => checkDeleteConditions({ etag: 'x' }, undefined))).toBe('ok');
});
