import type * as client from './client.d.ts';
import { usePangu, withClusterConnection } from './connect/cluster.ts';
import { findCluster } from './connect/find-cluster.ts';

/** Implementation of `feitian/client`. The type annotation makes the compiler check it against client.d.ts. */
export const withCluster: typeof client.withCluster = (use, options = {}) =>
  withClusterConnection(options.dir ?? process.env.FEITIAN_DIR ?? findCluster('.feitian'), (connection) =>
    usePangu(connection, (pangu) => use({ nuwa: connection.nuwa, pangu })),
  );
