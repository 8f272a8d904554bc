import { isDatabaseUnavailable } from '../../base/database.ts';
import type { ServiceHandlers } from '../../kuafu/contract.ts';
import { unavailableWhile } from '../../kuafu/server.ts';
import type { dayuMasterService } from '../master-contract.ts';
import type { MasterContext } from './context.ts';
import { application } from './ops/application.ts';
import { applications } from './ops/applications.ts';
import { beginRollout } from './ops/begin-rollout.ts';
import { configure } from './ops/configure.ts';
import { endRollout } from './ops/end-rollout.ts';
import { history } from './ops/history.ts';
import { place } from './ops/place.ts';
import { prepareRollback } from './ops/prepare-rollback.ts';
import { registerRelease } from './ops/register-release.ts';
import { removeReleases } from './ops/remove-releases.ts';
import { setDomains } from './ops/set-domains.ts';
import { setScaling } from './ops/set-scaling.ts';
import { split } from './ops/split.ts';

/**
 * The RPC handlers of Dayu's master. Calls `onRule` when a scaling rule changes, and `onChange` when an application may lack instances. `place`
 * stores a node's placement, and `split` divides traffic between versions. `guard` reports an outage of Postgres as `Unavailable`.
 */
export function masterHandlers(
  context: MasterContext,
  { onRule = () => {}, onChange = () => {} } = {},
): ServiceHandlers<typeof dayuMasterService> {
  const guard = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  const handle = <Request, Reply>(op: (context: MasterContext, request: Request) => Promise<Reply>) =>
    guard((request: Request) => op(context, request));
  return {
    registerRelease: handle(registerRelease),
    applications: handle(applications),
    application: handle(application),
    configure: handle(configure),
    prepareRollback: handle(prepareRollback),
    history: handle(history),
    beginRollout: handle(beginRollout),
    place: handle((...call: Parameters<typeof place>) => place(...call).finally(call[1].version === undefined ? onChange : undefined)),
    setScaling: handle((...call: Parameters<typeof setScaling>) => setScaling(...call).finally(onRule)),
    split: handle(split),
    removeReleases: handle(removeReleases),
    setDomains: handle(setDomains),
    endRollout: handle((...call: Parameters<typeof endRollout>) => endRollout(...call).finally(onChange)),
  };
}
