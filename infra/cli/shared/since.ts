import { parseMs } from '../../../services/base/units.ts';
import { parseTargetTime } from '../../backup/archive/parse-target-time.ts';
import { UsageError } from '../../terminal/action.ts';

/** Parses the value of `--since`: a duration before now, or a time. @returns Unix time in ms */
export function parseSince(text: string, flag = '--since'): number {
  const ago = parseMs(text);
  const timestamp = ago === undefined ? parseTargetTime(text, Date.now()) : Date.now() - ago;
  if (typeof timestamp !== 'number') throw new UsageError(`${flag} "${text}" is not a time such as 10m, 2h, 10:30 or "2026-12-21 10:30"`);
  return timestamp;
}
