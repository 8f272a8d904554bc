import { expect, test } from 'vitest';
import { feitian } from '../../feitian.ts';

test.each([
  'oss://local/photos:list',
  'pangu://local/photos:read',
  'oss://local/photos:read;callsPerSecond=10',
  'photos:read',
  'ots://local/carts:run',
  'ots://local/carts/ann:read',
  'ots://local/cart*:read',
  '',
])('%j is refused as a right of an access key', async (right) => {
  const { code, stderr } = await feitian(['key', 's3', 'create', 'camera', right]);
  expect(code).toBe(2);
  expect(stderr).toContain(
    `${right} is not a right such as oss://local/photos:read,write or ots://local/carts:read,write; the operations are read, write and admin`,
  );
});
