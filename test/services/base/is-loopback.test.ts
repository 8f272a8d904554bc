import { expect, test } from 'vitest';
import { isLoopback } from '../../../services/base/is-loopback.ts';

test.each([
  ['localhost', true],
  ['127.0.0.1', true],
  ['127.255.3.4', true],
  ['::1', true],
  ['[::1]', true],
  ['', false],
  ['0.0.0.0', false],
  ['::', false],
  ['::10', false],
  ['fd00::1', false],
  ['::ffff:127.0.0.1', false],
  ['10.127.0.1', false],
  ['127.example.com', false],
  ['127.0.0.1.example.com', false],
  ['localhost.example.com', false],
  ['127.0.0.1:80', false],
  ['127.0.0.0/1', false],
  ['127.0.0.1\n', false],
])('isLoopback(%j) is %s', (host, expected) => {
  expect(isLoopback(host)).toBe(expected);
});
