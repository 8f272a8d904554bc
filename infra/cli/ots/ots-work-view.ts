import type { OtsWorkProgress } from '../../../services/ots/work-contract.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { formatBytes, formatCount, quantity } from '../../terminal/units.ts';

/** Progress of a table's export, import or restore in one line, with only the first line of its message. */
export const otsWorkLine = ({ phase, items, bytes, message }: OtsWorkProgress): string =>
  `${phase}: ${quantity(items, 'item')}, ${formatBytes(bytes)}${message ? `; ${sanitizeText(message.split('\n')[0]!)}` : ''}`;

export function describeOtsWork(progress: OtsWorkProgress): string {
  const { kind, message, itemsPerSecond } = progress;
  const rate = itemsPerSecond === null ? [] : [`at up to ${formatCount(itemsPerSecond)} items per second`];
  return [`${kind} ${otsWorkLine(progress)}`, ...message.split('\n').slice(1).map(sanitizeText), ...rate].join('\n');
}
