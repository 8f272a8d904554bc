/** Grafana's default admin password. An older database still has it, because Grafana applies the configured password only to a new database. */
const DEFAULT_PASSWORD = 'admin';

/** Replaces the default admin password with `password`. Keeps a password that a user has set in Grafana. @returns a note for the user, if any */
export async function replaceDefaultPassword(url: string, user: string, password: string): Promise<string | undefined> {
  const own = await fetch(`${url}/api/user`, { headers: loginOf(user, password) });
  if (own.ok) return undefined;
  const body = JSON.stringify({ oldPassword: DEFAULT_PASSWORD, newPassword: password, confirmNew: password });
  const headers = { ...loginOf(user, DEFAULT_PASSWORD), 'content-type': 'application/json' };
  const changed = await fetch(`${url}/api/user/password`, { method: 'PUT', headers, body });
  if (changed.ok) return undefined;
  if (changed.status === 401) return `the password of ${user} was changed in Grafana, so the one in keys/grafana-password does not count`;
  return `change the password of ${user} at ${url}/profile/password: it is still "${DEFAULT_PASSWORD}", and Grafana refused another one (${changed.status} ${(await changed.text()).trim()})`;
}

const loginOf = (user: string, password: string): { authorization: string } => ({
  authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
});
