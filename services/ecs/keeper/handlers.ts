import { connect } from 'node:net';
import { reasonOf } from '../../base/errors.ts';
import { implement } from '../../kuafu/server.ts';
import { EcsError } from '../contract.ts';
import { serveTunnel } from '../join-stream.ts';
import { keeperService } from '../keeper-contract.ts';
import type { GuestConsole } from './console.ts';
import type { Keeper } from './keeper.ts';

const emptyReply = (): Record<string, never> => ({});
const problemOf = (work: Promise<void>): Promise<{ problem?: string }> => work.then(emptyReply, (error) => ({ problem: reasonOf(error) }));

/**
 * The RPC handlers of a guest's keeper. Requests name the guest as `machine`. Most need a running guest, so they ask the keeper for the current run
 * (one boot of the guest), and that run for its sandbox, network and guest; both `running()` calls throw otherwise. `rest` shuts the guest down
 * before its cluster stops, and `link` connects another guest to one of its ports. A live migration calls `move` on the source's keeper and `receive`
 * on the target's, which answers with the fencing token (`owner`) for the guest's record.
 */
export function createKeeperHandlers(keeper: Keeper, console: GuestConsole) {
  /** A caller is authorized for the guest named in the request, so that must be this keeper's guest. */
  const keeperFor = (machine: string): Keeper => {
    if (machine !== keeper.record.name) throw new EcsError('UnknownMachine', `this is not the keeper of ${machine}`);
    return keeper;
  };
  return implement(keeperService, {
    status: async ({ machine }) => keeperFor(machine).status,
    async cutPower({ machine }) {
      if ((await keeperFor(machine).refresh()).wanted === 'stopped') keeper.run?.kill('its power was cut');
      return {};
    },
    rest: ({ machine }) => keeperFor(machine).rest().then(emptyReply),
    async cloneDisk({ machine, to }) {
      const run = keeperFor(machine).running();
      run.running();
      const synced = await problemOf(run.sync());
      await run.disk.cloneTo(to);
      return synced;
    },
    async growDisk({ machine }) {
      const { diskBytes } = await keeperFor(machine).refresh();
      const run = keeper.running();
      const { guest, login } = run.running();
      run.boot.diskBytes = await run.disk.growTo(diskBytes);
      return await problemOf(guest.growDisk(run.boot.diskBytes, login));
    },
    move: ({ machine }) => keeperFor(machine).move().then(emptyReply),
    async attach({ machine, to }, stream) {
      keeperFor(machine);
      if (to === 'console')
        return await serveTunnel(
          console.attach(() => keeper.run?.parts?.guest.keyboard),
          stream,
        ).then(emptyReply);
      const { vm } = keeper.running().running();
      if (!vm) throw new EcsError('NotPossible', 'a container has no screen');
      return await serveTunnel(connect({ path: vm.screen, allowHalfOpen: true }), stream).then(emptyReply);
    },
    link: async ({ machine, from, port }, stream) =>
      serveTunnel(await keeperFor(machine).connections.accept(from, port), stream).then(emptyReply),
    receive: async ({ machine, boot }, stream) => ({ owner: await keeperFor(machine).receive(boot, stream) }),
  });
}
