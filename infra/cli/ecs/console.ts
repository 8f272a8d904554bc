/** `feitian ecs console`: connects to a guest's text console or VNC screen through its keeper. In requests, `machine` is the guest's name. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { Duplex } from 'node:stream';
import { reasonOf } from '../../../services/base/errors.ts';
import { listenAt } from '../../../services/base/listen-at.ts';
import { Guests, type KeeperClient, Keepers, openTunnel } from '../../../services/ecs/client.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { say } from '../../terminal/action.ts';

/** Ctrl-], as in telnet. */
const ESCAPE = 0x1d;
/** After piped input ends, keep showing the guest's output until the console has been quiet for this long. */
const QUIET_MS = 2_000;

async function keeperOf(connection: ClusterConnection, name: string, { hasScreen = false } = {}): Promise<KeeperClient> {
  const guest = await new Guests(connection.nuwa).get(name);
  if (hasScreen && guest.engine === 'container') throw new Error(`${name} is a container, which has no screen; leave out --vnc`);
  const keeper = await new Keepers(connection).of(guest);
  if (!keeper) throw new Error(`${name} does not run; see: feitian ecs status ${name}`);
  return keeper;
}

/** Runs until Ctrl-] or the end of the input. */
export async function attachConsole(connection: ClusterConnection, name: string, signal: AbortSignal): Promise<void> {
  const keeper = await keeperOf(connection, name);
  const { stdin, stdout } = process;
  let quiet: NodeJS.Timeout | undefined;
  const terminal = new Duplex({
    read: () => void stdin.resume(),
    write(chunk, _encoding, done) {
      quiet?.refresh();
      stdout.write(chunk, done);
    },
  });
  const leave = (): void => {
    stdin.off('data', onInput);
    terminal.push(null);
  };
  const onInput = (chunk: Buffer): void => {
    if (stdin.isTTY && chunk.includes(ESCAPE)) leave();
    else if (!terminal.push(chunk)) stdin.pause();
  };
  if (stdin.isTTY) {
    say(`connected to ${name}; Enter shows a prompt, and Ctrl-] leaves`);
    stdin.setRawMode(true);
  }
  stdin.on('data', onInput).once('end', () => (quiet = setTimeout(leave, QUIET_MS)));
  try {
    await openTunnel(terminal, keeper.attach({ machine: name, to: 'console' }, { signal }));
  } catch (error) {
    if ((error as { code?: string }).code === 'PermissionDenied') throw error;
    if (!signal.aborted) throw new Error(`the console of ${name} has ended; the guest may have stopped or moved (${reasonOf(error)})`);
  } finally {
    clearTimeout(quiet);
    if (stdin.isTTY) stdin.setRawMode(false);
    stdin.destroy();
  }
}

/** Serves the VM's screen to VNC viewers on localhost, until the signal aborts. */
export async function serveScreen(
  connection: ClusterConnection,
  name: string,
  port: number,
  signal: AbortSignal,
  onReady: (address: string) => void,
): Promise<void> {
  await keeperOf(connection, name, { hasScreen: true });
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    socket.on('error', () => {});
    keeperOf(connection, name)
      .then((keeper) => openTunnel(socket, keeper.attach({ machine: name, to: 'screen' }, { signal })))
      .catch((error) => {
        socket.destroy();
        if (!signal.aborted) say(`a viewer's connection has ended: ${reasonOf(error)}`);
      });
  });
  onReady(await listenAt(server, `127.0.0.1:${port}`));
  if (!signal.aborted) await once(signal, 'abort');
  server.close();
}
