/** Runs the steps of an install that outlast their container, one at a time, as a sandbox user that no container gets. */
import type { Installation, Installer } from '../../libraries/contract.ts';
import type { ContainerInstaller } from './container-installer.ts';
import type { MonitoredContainer } from './watch-use.ts';

export class BackgroundInstaller {
  readonly #uid: number;
  #current: ContainerInstaller | undefined;

  constructor(uid: number) {
    this.#uid = uid;
  }

  /** For the monitors of memory and disk. */
  limited(): MonitoredContainer[] {
    return this.#current?.limited ? [this.#current.limited] : [];
  }

  run(like: Installer, installation: Installation, signal: AbortSignal): Promise<string | undefined> {
    this.#current = (like as ContainerInstaller).asUser(this.#uid, signal);
    const offline = { ...installation, network: false };
    return this.#current.run(offline, () => {});
  }
}
