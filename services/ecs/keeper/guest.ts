import type { Readable, Writable } from 'node:stream';
import type { Guest } from '../contract.ts';
import type { GuestKeys } from '../core/first-boot.ts';
import type { Boot } from '../keeper-contract.ts';
import type { Disk } from './disk.ts';
import type { Login } from './login.ts';
import type { Sandbox } from './sandbox.ts';

/** How a guest ended: it powered off or rebooted itself, or it failed. */
export type GuestEnd = 'poweroff' | 'reboot' | Error;

/** The keeper's interface to a started VM or container, which dies when its sandbox is killed. `use` measures its CPU and memory usage. */
export interface RunningGuest {
  readonly ended: Promise<GuestEnd>;
  /** Input of the text console. */
  readonly keyboard: Writable;
  /** Asks the guest to shut down. A guest that is still booting may miss the request. */
  pressPowerButton(): Promise<void>;
  /** Tells the guest that its disk has grown, and grows its root file system. */
  growDisk(bytes: number, login: Login): Promise<void>;
  use(): Promise<{ cpuSeconds: number; memoryBytes: number }>;
}

export interface GuestStartOptions {
  machine: Guest;
  keys: GuestKeys;
  boot: Boot;
  sandbox: Sandbox;
  disk: Disk;
  /** Receives the console's output. */
  show(output: Readable): void;
  /** Serves the disk over NBD on a socket in the sandbox. `bytes`: the size reported to clients. @returns the socket's path */
  serveDisk(bytes: () => number): Promise<string>;
}
