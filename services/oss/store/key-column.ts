import { customType } from 'drizzle-orm/pg-core';

/** Column type for keys. It is bytea, because Postgres text allows no NUL and does not sort by bytes. */
export const keyBytes = customType<{ data: string; driverData: Buffer }>({
  dataType: () => 'bytea',
  toDriver: (key) => Buffer.from(key, 'utf8'),
  fromDriver: (bytes) => bytes.toString('utf8'),
});
