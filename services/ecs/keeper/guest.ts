import type { Readable, Writable } from 'node:stream';
import type { Machine } from '../contract.ts';
import type { MachineKeys } from '../core/first-boot.ts';
import type { Boot } from '../keeper-contract.ts';
import type { Disk } from './disk.ts';
import type { Login } from './login.ts';
import type { Sandbox } from './sandbox.ts';

/** How a guest has ended: as it wanted, or with an error. */
export type GuestEnd = 'poweroff' | 'reboot' | Error;

/** A virtual machine or a container that has been started. It is killed with its sandbox. */
export interface Guest {
  readonly ended: Promise<GuestEnd>;
  /** Where people type. */
  readonly keyboard: Writable;
  /** Asks it to shut down. A guest that is still booting may not hear this. */
  pressPowerButton(): Promise<void>;
  /** Tells it that the disk has grown, and grows its root file system. */
  growDisk(bytes: number, login: Login): Promise<void>;
  use(): Promise<{ cpuSeconds: number; memoryBytes: number }>;
}

export interface GuestParts {
  machine: Machine;
  keys: MachineKeys;
  boot: Boot;
  sandbox: Sandbox;
  disk: Disk;
  /** Gets the output of the console. */
  show(output: Readable): void;
  /** Serves the disk at a socket in the sandbox. `bytes`: the size that clients are told. @returns its path */
  serveDisk(bytes: () => number): Promise<string>;
}
