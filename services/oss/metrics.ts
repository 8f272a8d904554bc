import { clientServiceMetrics, quotaShareMetric, type ServiceWithQuotas } from '../base/client-service.ts';

export const OSS = {
  name: 'oss',
  title: 'OSS',
  about: 'object storage',
  clients: 'S3 clients',
  thing: 'bucket',
  contents: 'objects',
  counted: 'all versions count',
  whenFull: 'clients get the error QuotaExceeded. Reading and deleting go on',
  failingAlert: 'ObjectStorageFailing',
  almostFullAlert: 'BucketAlmostFull',
} as const satisfies ServiceWithQuotas;

/** The metrics of OSS, whose names and help texts are built from the words in `OSS`. Parts of an upload count under the action `PutObject`. */
export const OSS_METRICS = { ...clientServiceMetrics(OSS), quotaShare: quotaShareMetric(OSS) };
