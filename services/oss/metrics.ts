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

/** The metrics of OSS, named and described from the words above. Parts of an upload have the action `PutObject` too. */
export const OSS_METRICS = { ...clientServiceMetrics(OSS), quotaShare: quotaShareMetric(OSS) };
