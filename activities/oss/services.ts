import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { ossWorkService } from '../../services/oss/work-contract.ts';

export interface OssServices {
  ossWork: ServiceClient<typeof ossWorkService>;
}
