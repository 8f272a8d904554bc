import { expect, test } from 'vitest';
import { parseDatabaseUrl } from '../../../../services/connections/core/database-url.ts';

test('a URL is decoded, and gets the defaults of its kind', () => {
  const address = { host: '::1', port: 3306, user: 'a@b', password: 'p/+w', database: 'my shop', sslMode: 'prefer' };
  expect(parseDatabaseUrl('mysql', 'mariadb://a%40b:p%2F+w@[::1]/my%20shop')).toMatchObject(address);
  expect(parseDatabaseUrl('postgres', 'postgres://a@db/shop?sslrootcert=system')).toMatchObject({ port: 5432, sslMode: 'verify-full' });
});

test.each([
  ['db/shop', 'must be like'],
  ['a:secret@db', 'must be like'],
  ['a:secret@/shop', 'must be like'],
  ['a:secret@%2Ftmp/shop', 'must be like'],
  ['a:secret@one,two/shop', 'must be like'],
  ['a:secret%@db/shop', 'must be like'],
  ['a:x@y/z?secret@db/shop', 'must be like'],
  ['a:secret#@db/shop', 'must be like'],
  ['a:secret@db/shop?host=/tmp', 'the option "host"'],
  ['a@db/shop?password=secret', 'the option "password"'],
  ['a@db/shop?sslkey=a.key', 'the option "sslkey"'],
  ['a@db/shop?sslrootcert=a.crt', "can't name a file"],
  ['a@db/shop?sslmode=secret', 'one of these as sslmode'],
  ['a@db/shop?sslmode=verify-ca', 'private authority'],
  ['a@db/shop?connect_timeout=0', '1 to 999'],
])('%s is refused without its password', (rest, reason) => {
  const parse = (): unknown => parseDatabaseUrl('postgres', `postgres://${rest}`);
  expect(parse).toThrow(reason);
  expect(parse).not.toThrow('secret');
});
