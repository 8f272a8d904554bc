import { hasCode } from '../../base/errors.ts';
import type { KuafuClient } from '../../kuafu/contract.ts';
import { type NuwaClient, SERVICES_PATH } from '../../nuwa/contract.ts';
import { OTS_SERVICE } from '../../ots/contract.ts';
import { otsRowsService } from '../../ots/rows-contract.ts';
import type { OtsServices } from './find-tables.ts';

/**
 * Returns a function that gives OTS's service for reading items, or undefined if OTS does not run. It asks Nuwa first, because an RPC would wait
 * seconds for an OTS frontend to appear, and delay `show tables` in a cluster without OTS.
 */
export function connectOts({ cluster, nuwa, kuafu }: { cluster: string; nuwa: NuwaClient; kuafu: KuafuClient }): OtsServices['ots'] {
  const rows = kuafu.service(otsRowsService, `nuwa://${cluster}/${OTS_SERVICE}/`);
  return () =>
    nuwa.listPage(`${SERVICES_PATH}/${OTS_SERVICE}`, { limit: 1 }).then(
      ({ children }) => (children.length > 0 ? rows : undefined),
      // While Nuwa is unavailable, Kuafu still has the frontends' addresses cached.
      (error) => (hasCode(error, 'NoNode') ? undefined : rows),
    );
}
