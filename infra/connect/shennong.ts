import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { SHENNONG_SERVICE, shennongService } from '../../services/shennong/contract.ts';
import { answerOn } from '../terminal/answer.ts';
import { type ClusterConnection, withClusterConnection } from './cluster.ts';

export type Shennong = ServiceClient<typeof shennongService>;

export const shennongOf = ({ cluster, kuafu }: ClusterConnection): Shennong =>
  kuafu.service(shennongService, `nuwa://${cluster.name}/${SHENNONG_SERVICE}/`);

/** Wraps the handler of a `feitian` command, so that it is called with a Shennong client. */
export const onShennong = answerOn<Shennong>(({ dir }, use) => withClusterConnection(dir, (connection) => use(shennongOf(connection))));
