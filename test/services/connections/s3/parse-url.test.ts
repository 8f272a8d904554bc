import { expect, test } from 'vitest';
import { parseBucketUrl } from '../../../../services/connections/s3/parse-url.ts';

test.each([
  ['s3://lake', 'https://lake.s3.us-east-1.amazonaws.com/', ''],
  ['s3://a.b/raw?region=cn-north-1', 'https://s3.cn-north-1.amazonaws.com.cn/a.b/', 'raw/'],
  ['s3://lake/a%40b/?endpoint=http://[::1]:9000/v1/s3', 'http://[::1]:9000/v1/s3/lake/', 'a@b/'],
  ['s3://lake?endpoint=https://oss-cn-beijing.aliyuncs.com', 'https://lake.oss-cn-beijing.aliyuncs.com/', ''],
  ['s3://lake?addressing=path', 'https://s3.us-east-1.amazonaws.com/lake/', ''],
  ['s3://lake?endpoint=https://storage.test:9000&addressing=virtual', 'https://lake.storage.test:9000/', ''],
])('%s is at %s', (url, root, prefix) => {
  const address = parseBucketUrl(url);
  expect([address.root.href, address.prefix, address.credentials]).toEqual([root, prefix, undefined]);
});

test.each(['a/b+c=', 'a%2Fb%2Bc%3D'])('a secret can be written %s', (secret) => {
  expect(parseBucketUrl(`s3://K:${secret}@lake/x`).credentials).toEqual({ accessKeyId: 'K', secretAccessKey: 'a/b+c=' });
});

test.each([
  's3://tulip@lake',
  's3://K:tulip',
  's3://K:a@tulip/b@lake',
  's3://K:a?tulip@lake',
  's3://K:tulip%@lake',
  's3://lake?tulip=1',
  's3://lake?region=a&region=tulip',
  's3://lake?region=tulip/',
  's3://lake?endpoint=tulip:9000',
  's3://lake?endpoint=',
  's3://lake?addressing=tulip',
  's3://K:tulip@lake?endpoint=http://127.0.0.1&addressing=virtual',
  's3://lake?endpoint=http://storage.test/tulip&addressing=virtual',
  's3://Lake?addressing=virtual',
  's3://lake?token=tulip',
  's3://K:S@lake?token=tulip%0A',
  's3://K:S@lake?token=',
])('%s is refused without being repeated', (url) => {
  expect(() => parseBucketUrl(url)).toThrow(/^Refused: (?!.*tulip)/);
});
