import { userInfo } from 'node:os';

/** Who runs this command. Containers and scheduled commands often lack the variable USER. */
export function userName(): string {
  if (process.env.USER) return process.env.USER;
  try {
    return userInfo().username;
  } catch {
    return 'default'; // the system has no name for this user
  }
}
