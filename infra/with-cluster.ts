import type * as client from './client.d.ts';
import { usePangu, withClusterConnection } from './connect/cluster.ts';
import { keepLoginFresh } from './connect/fresh-login.ts';
import { findAnyCluster } from './directory/find-cluster.ts';

/** Implementation of `feitian/client`. The type annotation makes the compiler check it against client.d.ts. */
export const withCluster: typeof client.withCluster = async (use, options = {}) => {
  const dir = options.dir ?? process.env.FEITIAN_DIR ?? findAnyCluster('.feitian');
  await keepLoginFresh(dir);
  return await withClusterConnection(dir, (connection) => usePangu(connection, (pangu) => use({ nuwa: connection.nuwa, pangu })));
};
