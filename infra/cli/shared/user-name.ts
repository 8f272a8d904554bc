import { userInfo } from 'node:os';

/** The name of the user who runs this command. Containers and cron jobs often lack the USER variable. */
export function userName(): string {
  if (process.env.USER) return process.env.USER;
  try {
    return userInfo().username;
  } catch {
    return 'default'; // the system has no name for this user
  }
}
