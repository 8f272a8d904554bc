import { expect, test } from 'vitest';
import { expiredUpload, expiredVersions, type LifecycleRule } from '../../../../services/oss/core/lifecycle.ts';
import type { ObjectVersion } from '../../../../services/oss/store-contract.ts';

const DAY_MS = 86_400_000;
const NOON = 100 * DAY_MS + DAY_MS / 2;

const version = (daysAgo: number, more: Partial<ObjectVersion> = {}): ObjectVersion => ({
  key: 'logs/a',
  versionId: `${daysAgo}`,
  isLatest: false,
  isDeleteMarker: false,
  etag: '',
  modifiedAtMs: NOON - daysAgo * DAY_MS,
  content: { size: 10, extents: [] },
  details: {},
  ...more,
});
const rule = (more: Partial<LifecycleRule>): LifecycleRule => ({ id: 'r', enabled: true, ...more });
const judge = (rules: LifecycleRule[], versions: ObjectVersion[]): string[] =>
  expiredVersions(rules, versions, NOON).map(({ version: { versionId }, how }) => `${how} ${versionId}`);

test('the latest version expires after some days, at midnight', () => {
  expect(judge([rule({ expireDays: 3 })], [version(3)])).toEqual([]);
  expect(judge([rule({ expireDays: 3 })], [version(4)])).toEqual(['hide 4']);
  expect(judge([rule({ expireDays: 3, enabled: false })], [version(4)])).toEqual([]);
  expect(judge([rule({ expireAtMs: NOON })], [version(0)])).toEqual(['hide 0']);
});

test('older versions expire by the day on which they were replaced, but some can be kept', () => {
  const versions = [version(1), version(5), version(9), version(20)];
  expect(judge([rule({ noncurrentDays: 3 })], versions)).toEqual(['remove 9', 'remove 20']);
  expect(judge([rule({ noncurrentDays: 3, noncurrentKept: 2 })], versions)).toEqual(['remove 20']);
});

test('a delete marker goes only when nothing is left below it', () => {
  const marker = version(9, { isDeleteMarker: true });
  expect(judge([rule({ expireDeleteMarker: true })], [marker])).toEqual(['remove 9']);
  expect(judge([rule({ expireDeleteMarker: true })], [marker, version(10)])).toEqual([]);
});

test('a rule is only for the objects that it names', () => {
  const of = (more: Partial<LifecycleRule>) =>
    judge([rule({ expireDays: 1, ...more })], [version(9, { details: { tags: { a: 'b', c: 'd' } } })]);
  expect(of({ prefix: 'logs/' })).toHaveLength(1);
  expect(of({ prefix: 'log/' })).toHaveLength(0);
  expect(of({ tags: { a: 'b' } })).toHaveLength(1);
  expect(of({ tags: { a: 'x' } })).toHaveLength(0);
  expect(of({ largerThan: 9 })).toHaveLength(1);
  expect(of({ largerThan: 10 })).toHaveLength(0);
  expect(of({ smallerThan: 10 })).toHaveLength(0);
});

test('uploads that nobody completes end', () => {
  const upload = { key: 'a', startedAtMs: NOON - 9 * DAY_MS };
  expect(expiredUpload([rule({ abortUploadDays: 7 })], upload, NOON)?.id).toBe('r');
  expect(expiredUpload([rule({ abortUploadDays: 9 })], upload, NOON)).toBeUndefined();
  expect(expiredUpload([rule({ expireDays: 1 })], upload, NOON)).toBeUndefined();
});
