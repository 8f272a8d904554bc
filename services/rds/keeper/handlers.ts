import { implement } from '../../kuafu/server.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { RdsError } from '../contract.ts';
import { keeperService } from '../keeper-contract.ts';
import { createTransferHandlers } from '../transfer/handlers.ts';
import { checkParameters } from './check-parameters.ts';
import type { KeeperContext } from './engine.ts';
import { createExtensions } from './extensions.ts';
import type { Keeper } from './keeper.ts';
import type { RunningInstance } from './running.ts';
import { checkUpgrade } from './upgrade-data.ts';

/**
 * The RPC handlers of the keeper of one Postgres instance. On the primary, a caller can wait until the WAL archive has every commit (`flushLog`), or
 * have a base backup made and test-restored (`backUp`). An existing backup is reused unless `isNew` is set; `problem` says why the test failed.
 */
export function createKeeperHandlers(keeper: Keeper, context: KeeperContext, pangu: PanguClient) {
  /** A caller is authorized for the database named in the request, so that must be this keeper's database. */
  const keeperFor = (database: string): Keeper => {
    if (database !== keeper.database.name) throw new RdsError('UnknownDatabase', `this is not an instance of ${database}`);
    return keeper;
  };
  const primary = (database: string): RunningInstance => {
    const { running, status } = keeperFor(database);
    if (!running || status.state !== 'primary') throw new RdsError('NotPossible', `${status.node} is not the primary of ${database}`);
    return running;
  };
  const done = (): Record<string, never> => ({});
  return implement(keeperService, {
    ...createTransferHandlers({ ...context, pangu, primary, record: () => keeper.database }),
    createExtensions: ({ database, extensions }) => createExtensions(primary(database).socket, database, extensions).then(done),
    status: async ({ database }) => keeperFor(database).status,
    inspect: ({ database }) => keeperFor(database).inspect(),
    checkParameters: async ({ database, parameters: settings, changed }, { signal }) => ({
      needsRestart: await checkParameters(context, primary(database), { settings, changed, signal }),
    }),
    async restartIfNeeded({ database }) {
      const { running, status } = keeperFor(database);
      if (status.needsRestart) await running?.engine?.restart();
      return {};
    },
    switchover: ({ database, to }) => primary(database).engine!.switchover(to).then(done),
    flushLog: ({ database }) => primary(database).flush().then(done),
    backUp: async ({ database, isNew }) => ({ problem: await primary(database).backUp(isNew) }),
    async checkUpgrade({ database, to }, { signal }) {
      const { socket } = primary(database);
      return await checkUpgrade(await keeper.upgradeOf(to, signal), socket).then(done);
    },
  });
}
