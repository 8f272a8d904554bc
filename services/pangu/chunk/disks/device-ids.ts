import { hostname } from 'node:os';
import { readBootId } from '../../../base/boot-id.ts';
import { tryOr } from '../../../base/errors.ts';
import type { MeasuredDisk } from '../../core/disk-space.ts';

/** Device numbers are unique only within one running kernel. Its boot id also differs between clones of a VM. */
const KERNEL = tryOr(() => readBootId().slice(0, 13), hostname());

/** Names the file systems that accept chunks, separated by spaces. Two chunk servers report the same name if they share one. */
export function deviceIdsOf(disks: readonly MeasuredDisk[]): string {
  const ids = disks.filter(({ state }) => state === 'healthy').map(({ device }) => `${KERNEL}:${device}`);
  return [...new Set(ids)].join(' ');
}
