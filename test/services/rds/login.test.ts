import { expect, test } from 'vitest';
import type { Database } from '../../../services/rds/contract.ts';
import { directUrls } from '../../../services/rds/login.ts';

test.each([
  [undefined, ''],
  [{ caFile: '/a b/ca.pem' }, 'sslmode=verify-full&sslrootcert=/a%20b/ca.pem&'],
])('direct URLs ask for the primary in the terms of each driver, with TLS %j', (tls, verify) => {
  expect(directUrls({ database: { name: 'shop' } as Database, host: 'router', user: 'u', password: 'p', tls }, ['a:1', 'b:2'])).toEqual({
    url: `postgresql://u:p@a:1,b:2/shop?${verify}target_session_attrs=read-write&connect_timeout=5`,
    jdbcUrl: `jdbc:postgresql://a:1,b:2/shop?${verify}targetServerType=primary&connectTimeout=5&user=u&password=p`,
  });
});
