import { inCluster, usePangu } from './connect/cluster.ts';
import { findCluster } from './connect/find-cluster.ts';
import type * as client from './client.d.ts';

/** What `feitian/client` offers. Its type keeps the clients in step with client.d.ts. */
export const withCluster: typeof client.withCluster = (use, options = {}) =>
  inCluster(options.dir ?? process.env.FEITIAN_DIR ?? findCluster('.feitian'), (member) =>
    usePangu(member, (pangu) => use({ nuwa: member.nuwa, pangu })),
  );
