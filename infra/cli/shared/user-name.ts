import { readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { tryOr } from '../../../services/base/errors.ts';
import { userOfIdentity } from '../../../services/fuxi/core/job-user.ts';
import { parseKeyFile } from '../../../services/zhongkui/keys/identity-file.ts';
import { decodeToken } from '../../../services/zhongkui/tokens/decode-token.ts';

/** The name of the user who runs this command: that of their own key, or else of their account, because the administrator's key is shared. */
export function userName(): string {
  const file = process.env.FEITIAN_IDENTITY;
  // An unusable key is reported when the command connects.
  const name = file && tryOr(() => decodeToken(parseKeyFile(readFileSync(file, 'utf8')).token).grant.name, '');
  return name ? userOfIdentity(name) : accountName();
}

/** Containers and cron jobs often lack the USER variable. */
function accountName(): string {
  if (process.env.USER) return process.env.USER;
  return tryOr(() => userInfo().username, 'default'); // the system may have no name for this user
}
