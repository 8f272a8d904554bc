/** Formats and parses sizes, durations, counts and times. */
import { formatBytes } from '../../services/base/units.ts';

export { formatBytes, formatCount, formatTime, quantity } from '../../services/base/units.ts';

/** Parses `8MiB`, `64 KiB`, `1k` or a plain number of bytes; returns `undefined` for anything else. */
export function parseBytes(text: string): number | undefined {
  const [, digits, unit] = /^\s*(\d+(?:\.\d+)?)\s*([kmgt]?)(?:i?b)?\s*$/i.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const bytes = Number(digits) * 1024 ** ['', 'k', 'm', 'g', 't'].indexOf(unit!.toLowerCase());
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

/** Formats a duration, such as `850 ms`, `12.3 s`, `2 min 05 s`, `1 h 02 min`. */
export function formatMs(ms: number): string {
  if (ms < 999.5) return `${Math.round(ms)} ms`;
  if (ms < 59_950) return `${(ms / 1000).toFixed(1)} s`;
  const seconds = Math.round(ms / 1000);
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min ${String(seconds % 60).padStart(2, '0')} s`;
  return `${Math.floor(minutes / 60)} h ${String(minutes % 60).padStart(2, '0')} min`;
}

/** Describes a rate limit as an array of one line, which is empty if there is no limit. */
export const rateLines = (bytesPerSecond: number | null | undefined): string[] =>
  typeof bytesPerSecond === 'number' ? [`at up to ${formatBytes(bytesPerSecond)} per second`] : [];

/** Formats a quota or other limit, where `null` means unlimited. */
export const formatLimit = (max: number | null, format: (value: number) => string): string => (max === null ? 'any' : format(max));
