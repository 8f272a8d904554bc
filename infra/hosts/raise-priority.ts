import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { tryOr } from '../../services/base/errors.ts';

/** About nine times the share of an ordinary process. */
const NICE = -10;

/** Does nothing without the right to it. Where Linux schedules by session, only the nice value of the session's autogroup counts. */
export function raisePriority(pid: number): void {
  tryOr(() => setPriority(pid, NICE), undefined);
  tryOr(() => writeFileSync(`/proc/${pid}/autogroup`, `${NICE}`), undefined);
}
