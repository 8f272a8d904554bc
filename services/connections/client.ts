/** What the cluster's roles use of connections. */
import { TUBO_SERVICE } from '../fuxi/contract.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import { type OutsideObjects, outsideObjectsService } from './objects-contract.ts';

export { serveOutsideObjects } from './objects-server.ts';
export { HttpClient, type HttpOptions, readBody } from './s3/http-client.ts';

/** Without a `node`, calls go to all nodes in turn. */
export const outsideObjectsClient = (kuafu: KuafuClient, cluster: string, node = ''): OutsideObjects =>
  kuafu.service(outsideObjectsService, `nuwa://${cluster}/${TUBO_SERVICE}/${node}`);
