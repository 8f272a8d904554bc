import { userInfo } from 'node:os';
import { tryOr } from '../../../services/base/errors.ts';

/** The name of the user who runs this command. Containers and cron jobs often lack the USER variable. */
export function userName(): string {
  if (process.env.USER) return process.env.USER;
  return tryOr(() => userInfo().username, 'default'); // the system may have no name for this user
}
