import { expect, test } from 'vitest';
import { fileLocation, metadataLocation, parseObjectKey, TABLES_BUCKET } from '../../../../services/odps/iceberg/locations.ts';
import { isBucketName } from '../../../../services/oss/core/bucket-name.ts';

const ID = '00130e25-a50b-4b90-a83b-920dfdec0770';
const keyOf = (location: string): string => location.slice(`s3://${TABLES_BUCKET}/`.length);

test.each([`/.odps/tables/${ID}/gaea7ar5-000000.parquet`, '/.odps/tables/table-gaea7ar5.parquet'])('%s is found again', (path) => {
  expect(parseObjectKey(keyOf(fileLocation(ID, path)))).toEqual({ id: ID, path });
});

test.each(['table', 'manifests', 'files'] as const)('the %s of a state are found again', (what) => {
  expect(parseObjectKey(keyOf(metadataLocation({ id: ID, version: 12 }, what)))).toEqual({ id: ID, version: 12, what });
});

test.each([
  `${ID}/data/../../../secret.parquet`,
  `${ID}/data/${ID}/../a.parquet`,
  `${ID}/data//a.parquet`,
  `${ID}/data/a.csv`,
  `${ID}/data/a.parquet\n`,
  `x/${ID}/data/a.parquet`,
  `${ID}/metadata/-1.metadata.json`,
  `${ID}`,
  'secret.parquet',
])('%j is no key', (key) => {
  expect(parseObjectKey(key)).toBeUndefined();
});

test('no S3 client can make the bucket', () => {
  expect(isBucketName(TABLES_BUCKET)).toBe(false);
});
