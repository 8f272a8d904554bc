/** The keeper runs commands in its guest over ssh. So the guest needs no agent, and counts as ready when a login works. */
import { once } from 'node:events';
import { SSH_PORT } from '../contract.ts';
import type { Network } from './network.ts';
import { type Program, startProgram, whileAlive } from './sandbox.ts';

const RUN_MS_MAX = 120_000;
/** Time for sshd to answer. A guest without KVM needs seconds. */
const ANSWER_MS_MAX = 20_000;
const SSH_OPTIONS = ['-F', 'none', '-T', '-o', 'BatchMode=yes', '-o', `ConnectTimeout=${ANSWER_MS_MAX / 1_000}`];

/** Whether sshd answered, but rejected our key or has an unexpected host key. */
export const isRefusal = ({ message }: Error): boolean => /Permission denied|Host key verification failed/.test(message);

export class Login {
  readonly #network: Network;
  readonly #options: readonly string[];

  constructor(network: Network, options: readonly string[]) {
    this.#network = network;
    this.#options = options;
  }

  /** Whether sshd answers. This TCP probe costs far less than starting ssh. */
  async answers(): Promise<boolean> {
    const socket = await this.#network.connect(SSH_PORT).catch(() => undefined);
    if (!socket) return false;
    return await new Promise<boolean>((resolve) => {
      socket.once('data', () => resolve(true)).setTimeout(ANSWER_MS_MAX);
      for (const event of ['end', 'error', 'timeout']) socket.on(event, () => resolve(false));
    }).finally(() => socket.destroy());
  }

  /** Runs a shell command as root. Errors: GuestFailed. */
  run(command: string): Promise<void> {
    return this.#session(command, async () => '');
  }

  /** Sets the guest's clock, which stands still during a pause. The time is sent after the login, which can take seconds. */
  setClock(): Promise<void> {
    return this.#session('echo; read -r now && date -s "@$now"', async (ssh) => {
      await whileAlive(ssh, 'ssh', once(ssh.process.stdout, 'data'));
      return `${Date.now() / 1_000}\n`;
    });
  }

  async #session(command: string, input: (ssh: Program) => Promise<string>): Promise<void> {
    const port = await this.#network.forward(SSH_PORT);
    const ssh = startProgram(['ssh', ...SSH_OPTIONS, ...this.#options, '-p', String(port), '127.0.0.1', command]);
    const timer = setTimeout(() => ssh.process.kill('SIGKILL'), RUN_MS_MAX);
    try {
      ssh.process.stdin.end(await input(ssh));
      ssh.process.stdout.resume();
      if ((await ssh.ended) !== 0) throw ssh.failure('ssh');
    } finally {
      clearTimeout(timer);
    }
  }
}
