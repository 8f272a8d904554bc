/** Formats the progress of a long-running workflow on a bucket, such as importing or emptying it. */
import type { OssWorkProgress } from '../../../services/oss/work-contract.ts';
import { formatBytes, formatCount, quantity } from '../../terminal/units.ts';

export const ossWorkLine = ({ phase, objects, bytes, message }: OssWorkProgress): string =>
  `${phase}: ${quantity(objects, 'object')}, ${formatBytes(bytes)}${message ? `; ${message}` : ''}`;

export function describeOssWork(progress: OssWorkProgress): string {
  const { kind, objectsPerSecond } = progress;
  const rate = objectsPerSecond === null ? '' : `\nat up to ${formatCount(objectsPerSecond)} objects per second`;
  return `${kind} ${ossWorkLine(progress)}${rate}`;
}
