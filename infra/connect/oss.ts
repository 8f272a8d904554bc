import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { OSS_SERVICE, ossService } from '../../services/oss/contract.ts';
import { answerOn } from '../terminal/answer.ts';
import { type ClusterConnection, withClusterConnection } from './cluster.ts';

export type Oss = ServiceClient<typeof ossService>;

export const ossOf = ({ cluster, kuafu }: Pick<ClusterConnection, 'kuafu'> & { cluster: { name: string } }): Oss =>
  kuafu.service(ossService, `nuwa://${cluster.name}/${OSS_SERVICE}/`);

export const withOss = <T>(dir: string, use: (oss: Oss, cluster: string) => Promise<T>): Promise<T> =>
  withClusterConnection(dir, (connection) => use(ossOf(connection), connection.cluster.name));

/** Wraps the handler of a `feitian` command, so that it is called with a client of the OSS admin service. */
export const onOss = answerOn<Oss>(({ dir }, use) => withOss(dir, use));
