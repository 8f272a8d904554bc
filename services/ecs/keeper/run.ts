/** One run of a guest on this node: from its boot or incoming migration until it stops or migrates away. */
import { once } from 'node:events';
import { messageOf, reasonOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { diskPath, EcsError, type Guest } from '../contract.ts';
import type { FirewallInput } from '../core/firewall.ts';
import { SHUTDOWN_MS_MAX } from '../core/service.ts';
import type { Boot, KeeperStatus } from '../keeper-contract.ts';
import { modelOf } from '../probe-node.ts';
import { Guests } from '../records.ts';
import { ensureKeys, sshOptions } from '../ssh.ts';
import type { GuestConsole } from './console.ts';
import { startContainer } from './container.ts';
import { Disk, type DiskOptions } from './disk.ts';
import type { GuestEnd, RunningGuest } from './guest.ts';
import { isRefusal, Login } from './login.ts';
import { serveNbd } from './nbd-server.ts';
import { Network } from './network.ts';
import { Sandbox } from './sandbox.ts';
import { startVm, type Vm } from './vm.ts';

export interface RunServices extends Pick<DiskOptions, 'connect' | 'onRequest'> {
  nuwa: NuwaClient;
  console: GuestConsole;
  firewall(): FirewallInput;
  /** The pid of the sandbox of the host's bridge. A guest is connected to it even without a rule that allows traffic. Errors: NotPossible. */
  bridge(): number | undefined;
  log: Logger;
}

export interface RunParts {
  sandbox: Sandbox;
  network: Network;
  login: Login;
  guest: RunningGuest;
  /** The same object as `guest`, if it is a VM. */
  vm: Vm | undefined;
}

const POWER_BUTTON_EVERY_MS = 2_000;
/** A Tubo that stops gives its instances only 4 s. */
const SYNC_MS_MAX = 2_500;
/** A boot that takes longer is reported as a problem. */
const BOOT_MS_USUAL = { kvm: 90_000, container: 60_000, emulation: 900_000 };
/** The delay between login attempts is this fraction of the time since boot. */
const LOGIN_PAUSE = { share: 0.03, minMs: 50, maxMs: 10_000 };

export class Run {
  state: Exclude<KeeperStatus['state'], 'stopped'>;
  problem: string | undefined;
  /** Why the guest is not connected to a bridge. */
  unbridged: string | undefined;
  /** Whether sshd has ever answered. */
  wasUp = false;
  /** This run's fencing token for the disk, stored as `owner` in the guest's record. */
  readonly owner: string;
  readonly boot: Boot;
  readonly disk: Disk;
  readonly started: Promise<RunParts>;
  /** Set when `started` has resolved. */
  parts: RunParts | undefined;
  /** Resolves when the guest's processes have exited and its disk is closed. */
  readonly ended: Promise<GuestEnd>;
  readonly #services: RunServices;
  #applyingFirewall: Promise<unknown> = Promise.resolve();

  /** `arriving`: the boot parameters of a guest that is migrating here. That guest stays paused until `resume`. */
  constructor(services: RunServices, record: Guest, owner: string, arriving?: Boot) {
    const { engine, cpu, memoryMiB, diskBytes } = record;
    this.#services = services;
    this.owner = owner;
    this.state = arriving ? 'arriving' : 'starting';
    this.boot = arriving ?? { id: newId(), atMs: Date.now(), engine, cpu, memoryMiB, diskBytes, trim: true };
    const isOwner = async (): Promise<boolean> => (await new Guests(services.nuwa).find(record.name))?.owner === owner;
    this.disk = new Disk({ ...services, path: diskPath(record), isOwner });
    const sandbox = Sandbox.open();
    this.started = sandbox.then(async (open) => (this.parts = await this.#start(record, open, arriving !== undefined)));
    this.ended = this.#awaitEnd(sandbox);
    if (!arriving) this.started.then(({ login }) => this.#awaitLogin(login, record.phase === 'creating')).catch(() => {});
  }

  /** Kills the guest, like a power cut. */
  kill(why: string): void {
    void this.disk.close(new Error(why));
  }

  /** Flushes the guest's caches to its disk. Errors: GuestFailed, NotPossible. */
  async sync(): Promise<void> {
    const { login, vm } = this.running();
    // In a container, a plain `sync` would wait for all disks of the node.
    await login.run(vm ? 'sync' : 'sync -f /');
  }

  /** Presses the power button until the guest ends or time is up. `isHurried`: sync first, as the keeper may be killed before the end. */
  async shutDown({ isHurried = false } = {}): Promise<void> {
    if (this.state === 'stopping') return;
    const { parts, state } = this;
    this.state = 'stopping';
    if (!parts || state === 'arriving') return this.kill('it was stopped before it ran');
    if (isHurried) await Promise.race([this.sync().catch(() => {}), pause(SYNC_MS_MAX, this.disk.ended)]);
    for (let waitedMs = 0; waitedMs < SHUTDOWN_MS_MAX && !this.disk.ended.aborted; waitedMs += POWER_BUTTON_EVERY_MS) {
      await parts.guest.pressPowerButton().catch(() => {}); // the guest has just ended
      await pause(POWER_BUTTON_EVERY_MS, this.disk.ended);
    }
    this.kill(`it did not shut down within ${SHUTDOWN_MS_MAX / 1_000} s`);
  }

  /** Resumes a paused VM: acquires its disk and corrects its clock. */
  async resume(): Promise<void> {
    const { vm, login } = await this.started;
    await this.disk.acquire();
    await vm!.qmp.call('cont');
    this.wasUp = true;
    this.problem = await login.setClock().then(
      () => undefined,
      (error) => `its clock may be behind, because it could not be set after a pause (${reasonOf(error)})`,
    );
    if (this.state !== 'stopping') this.state = 'running';
  }

  /** Applies the current firewall rules. Kills the guest on failure, because it must not keep running with revoked rules. */
  async applyFirewall(): Promise<void> {
    this.#applyingFirewall = Promise.all([this.started, this.#applyingFirewall])
      .then(async ([{ network }]) => {
        const firewallInput = this.#services.firewall();
        await network.applyFirewall(firewallInput);
        this.unbridged = await this.#plug(network, firewallInput.address).then(() => undefined, reasonOf);
      })
      .catch((error) => this.kill(`its firewall could not be changed: ${reasonOf(error)}`));
    if (this.parts) await this.#applyingFirewall;
  }

  async #plug(network: Network, address: string): Promise<void> {
    await network.plug(address, this.#services.bridge());
  }

  async #start(record: Guest, sandbox: Sandbox, isMigrationTarget: boolean): Promise<RunParts> {
    const { nuwa, console, firewall, log } = this.#services;
    const { boot, disk } = this;
    const [keys, network] = await Promise.all([
      ensureKeys(nuwa, record.id, sandbox.directory),
      Network.open(sandbox, firewall()),
      isMigrationTarget || disk.acquire().then(async () => (boot.diskBytes = await disk.growTo(boot.diskBytes))),
    ]);
    const serveDisk = async (bytes: () => number): Promise<string> => {
      await sandbox.listen('disk', (socket) => {
        const device = { bytes: bytes(), read: disk.read.bind(disk), write: disk.write.bind(disk), trim: disk.trim.bind(disk) };
        serveNbd(socket, device).catch((error) => disk.ended.aborted || log.warn({ error: messageOf(error) }, 'disk.connection_failed'));
      });
      return sandbox.at('disk');
    };
    const parts = { machine: record, keys, boot, sandbox, disk, serveDisk, show: console.show.bind(console) };
    const login = new Login(network, await sshOptions(keys, sandbox.directory));
    if (boot.engine === 'container') return { sandbox, network, login, guest: await startContainer(parts), vm: undefined };
    const [vm, model] = await Promise.all([startVm(parts, isMigrationTarget), modelOf(boot.engine)]);
    boot.model ??= model;
    if (!isMigrationTarget) await vm.qmp.call('cont');
    return { sandbox, network, login, guest: vm, vm };
  }

  async #awaitEnd(sandbox: Promise<Sandbox>): Promise<GuestEnd> {
    const { ended } = this.disk;
    const end = await Promise.race([
      once(ended, 'abort').then(() => ended.reason as Error),
      this.started.then(({ guest, network }) => Promise.race([guest.ended, network.lost])).catch((error: Error) => error),
    ]);
    await Promise.all([sandbox.then((open) => open.close()).catch(() => {}), this.disk.close()]);
    return end;
  }

  /** Polls until a login works. On the first boot (`isFirst`), a rejected login does not count, and the boot's writes are synced to disk. */
  async #awaitLogin(login: Login, isFirst: boolean): Promise<void> {
    const { ended } = this.disk;
    while (this.state === 'starting' && !ended.aborted) {
      const command = isFirst ? 'sync -f /' : 'true';
      const error = (await login.answers()) ? await login.run(command).catch((cause: Error) => cause) : new Error('sshd does not answer');
      if (this.state !== 'starting') return;
      this.problem = error && isRefusal(error) ? `it refuses the login of "ecs ssh" (${reasonOf(error)})` : undefined;
      if (!error || (this.problem && !isFirst)) [this.state, this.wasUp] = ['running', true];
      else if (Date.now() - this.boot.atMs > BOOT_MS_USUAL[this.boot.engine])
        this.problem ??= 'its sshd does not answer; its console may say why';
      const { share, minMs, maxMs } = LOGIN_PAUSE;
      await pause(Math.min(maxMs, Math.max(minMs, (Date.now() - this.boot.atMs) * share)), ended);
    }
  }

  /** The started sandbox, network and guest. Errors: NotPossible, if the guest is not running. */
  running(): RunParts {
    if (!this.parts || this.disk.ended.aborted || this.state === 'arriving') throw new EcsError('NotPossible', 'its guest does not run');
    return this.parts;
  }
}
