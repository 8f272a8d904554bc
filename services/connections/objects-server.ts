import { onDemand } from '../base/on-demand.ts';
import type { Implementation } from '../kuafu/contract.ts';
import { resourceOf } from '../kuafu/resource-contract.ts';
import { assertMay, implement } from '../kuafu/server.ts';
import { bucketsResource, outsideObjectsService } from './objects-contract.ts';
import type { ReaderOptions } from './s3/object-reader.ts';

/** The code for S3 is loaded at the first call, because many clusters never need it. */
export function serveOutsideObjects(cluster: string, options: ReaderOptions): Implementation {
  const reader = onDemand(async () => new (await import('./s3/object-reader.ts')).ObjectReader(options));
  return implement(outsideObjectsService, {
    async list(request, call) {
      const isShennong = call.caller.refusal('peer', resourceOf('shennong', cluster)) === undefined;
      if (!isShennong) assertMay(call.caller, 'run', bucketsResource(request, cluster));
      return (await reader.get()).list(request, call);
    },
    read: async (request, call) => ({ body: {}, attachment: await (await reader.get()).read(request, call) }),
  });
}
