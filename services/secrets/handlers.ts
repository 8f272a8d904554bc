import { isDatabaseUnavailable } from '../base/database.ts';
import type { CallContext, Implementation } from '../kuafu/contract.ts';
import { implement, unavailableWhile } from '../kuafu/server.ts';
import type { SecretsContext } from './context.ts';
import { secretsService } from './contract.ts';
import { bind } from './ops/bind.ts';
import { listConnections, removeConnection, setConnection } from './ops/connections.ts';
import { list, remove, set } from './ops/groups.ts';
import { missing, read } from './ops/read.ts';

export function implementSecrets(context: SecretsContext): Implementation {
  const guard = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  const handle =
    <Request, Reply>(op: (context: SecretsContext, request: Request, caller: CallContext['caller']) => Promise<Reply>) =>
    (request: Request, { caller }: CallContext) =>
      guard(() => op(context, request, caller))(request);
  return implement(secretsService, {
    set: handle(set),
    remove: handle(remove),
    list: handle(list),
    setConnection: handle(setConnection),
    removeConnection: handle(removeConnection),
    listConnections: handle(listConnections),
    missing: handle(missing),
    read: handle(read),
    bind: handle(bind),
  });
}
