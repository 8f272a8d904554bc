import type { IncomingMessage } from 'node:http';
import { describe, expect, test } from 'vitest';
import { parseIncoming } from '../../../../services/oss/http/incoming.ts';

const read = (url: string, host = '127.0.0.1:80') =>
  parseIncoming({ url, method: 'GET', headers: { host } } as IncomingMessage, 'id', ['oss.example', 'localhost']);

describe('a key is taken byte by byte', () => {
  test.each([
    ['/b/a//b', 'a//b'],
    ['/b//a', '/a'],
    ['/b/../c', '../c'],
    ['/b/.', '.'],
    ['/b/a%2Fb', 'a/b'],
    ['/b/a+b', 'a+b'],
    ['/b/a%20b%2B', 'a b+'],
    ['/b/%252F', '%2F'],
    ['/b/a/', 'a/'],
    ['/b/%E9%A3%9E%00', '飞\u0000'],
    // Bytes that a client has not encoded, as Node gives them.
    [`/b/${Buffer.from('é').toString('latin1')}`, 'é'],
  ])('%s', (url, key) => {
    expect(read(url)).toMatchObject({ bucket: 'b', key });
  });
});

test.each(['/b/%FF', '/b/%C0%AF', '/b/%ZZ', '/b/a%', '/b?a=%FF'])('%s is no UTF-8', (url) => {
  expect(() => read(url)).toThrow("couldn't be parsed");
});

test('a key has at most 1,024 bytes', () => {
  expect(read(`/b/${'%C3%A9'.repeat(512)}`).key).toHaveLength(512);
  expect(() => read(`/b/${'%C3%A9'.repeat(512)}a`)).toThrow('too long');
});

test('a host can name the bucket', () => {
  expect(read('/b/c', 'a.oss.example:9000')).toMatchObject({ bucket: 'a', key: 'b/c', rawPath: '/b/c' });
  expect(read('/', 'a.b.LOCALHOST').bucket).toBe('a.b');
  expect(read('/b/c', 'oss.example')).toMatchObject({ bucket: 'b', key: 'c' });
  expect(read('/b/c', 'aoss.example')).toMatchObject({ bucket: 'b', key: 'c' });
});

test('an address without a key is that of a bucket, or of the service', () => {
  expect(read('/b')).toMatchObject({ bucket: 'b' });
  expect(read('/b/').key).toBeUndefined();
  expect(read('/').bucket).toBeUndefined();
});

test('of a query, the first of several values counts, and a plus sign is a space', () => {
  const { query, rawQuery } = read('/b?prefix=a+b%2B&uploads&prefix=c');
  expect([...query]).toEqual([
    ['prefix', 'a b+'],
    ['uploads', ''],
  ]);
  expect(rawQuery).toBe('prefix=a+b%2B&uploads&prefix=c');
});
