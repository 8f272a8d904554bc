import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { LINEAGE_SERVICE, lineageService } from './contract.ts';

export type LineageClient = ServiceClient<typeof lineageService>;

export const lineageClient = (kuafu: KuafuClient, cluster: string): LineageClient =>
  kuafu.service(lineageService, `nuwa://${cluster}/${LINEAGE_SERVICE}/`);
