import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { ossWorkService } from '../../services/oss/work-contract.ts';

/** What the OSS activities call. `ossWork` is the RPC client that runs steps of long work, such as emptying a bucket, in an OSS process. */
export interface OssServices {
  ossWork: ServiceClient<typeof ossWorkService>;
}
