import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { SHENNONG_SERVICE } from '../shennong/contract.ts';
import { lineageService } from './contract.ts';

export { listVersion, packList, tableList } from './versions.ts';

export type LineageClient = ServiceClient<typeof lineageService>;

export const lineageClient = (kuafu: KuafuClient, cluster: string): LineageClient =>
  kuafu.service(lineageService, `nuwa://${cluster}/${SHENNONG_SERVICE}/`);
