/**
 * The GPUs of a node. FuxiMaster grants the virtual resource `gpu` as an amount, and the node decides which devices that is. An amount of 1 or more
 * gets whole devices. Smaller ones share a device, the fullest that they fit on, so that whole devices stay free.
 */
import type { Resources } from '../../contract.ts';

export const GPU = 'gpu';

/** As `CUDA_VISIBLE_DEVICES`, an invalid index hides all devices. With an empty value, versions of AMD's runtime show all. */
export const NO_DEVICES = '-1';

/** How much of each device a container uses, by the device's id. */
export type DeviceShares = Readonly<Record<string, number>>;

/** Absorbs floating-point errors in sums such as 0.1 + 0.2. */
const TOLERANCE = 1e-9;

/** The ids of a node's devices: those that Tubo itself may see, or else the numbers from 0. */
export function deviceIds(count: number, visible: string | undefined): string[] {
  if (visible === NO_DEVICES && count > 0) throw new Error(`the node offers ${count} of "${GPU}", but CUDA_VISIBLE_DEVICES names none`);
  const ids = visible ? visible.split(',').map((id) => id.trim()) : Array.from({ length: Math.ceil(count) }, (_, i) => String(i));
  if (ids.length < count) throw new Error(`the node offers ${count} of "${GPU}", but CUDA_VISIBLE_DEVICES names only ${ids.length}`);
  return ids.slice(0, Math.ceil(count));
}

/** The variables of programs without GPUs. A node that neither offers nor hides any leaves its devices open to all. */
export const withoutDevices = (offered: readonly string[], visible: string | undefined): Record<string, string> =>
  offered.length > 0 || visible === NO_DEVICES ? { CUDA_VISIBLE_DEVICES: NO_DEVICES } : {};

/**
 * Rounds a task's GPUs up to whole devices, or to an even share of one. Otherwise FuxiMaster would grant three times 0.6 on a node with two devices,
 * and the third instance of a gang would wait for a device forever.
 */
export function withPackableGpus(resources: Resources): Resources {
  const amount = resources.virtual[GPU];
  if (!amount) return resources;
  const rounded = amount < 1 ? 1 / Math.floor(1 / amount + TOLERANCE) : Math.ceil(amount);
  return { ...resources, virtual: { ...resources.virtual, [GPU]: rounded } };
}

/** @returns undefined if the amount does not fit beside the shares that are `taken` */
export function chooseDevices(ids: readonly string[], taken: readonly DeviceShares[], amount: number): DeviceShares | undefined {
  const used = (id: string): number => taken.reduce((sum, shares) => sum + (shares[id] ?? 0), 0);
  const [count, share] = amount < 1 ? [1, amount] : [Math.ceil(amount), 1];
  const fitting = ids.filter((id) => used(id) + share <= 1 + TOLERANCE).sort((a, b) => used(b) - used(a));
  return fitting.length < count ? undefined : Object.fromEntries(fitting.slice(0, count).map((id) => [id, share]));
}
