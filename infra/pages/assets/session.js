/** Returns the text of the reply, and throws for an error. Without a valid session, it leads to the login. */
export async function fetchInSession(url, options = {}) {
  // The gate's login stores the session's token there.
  const token = JSON.parse(localStorage.AuthUser ?? '{}')?.accessToken;
  const headers = { ...options.headers, ...(token && { authorization: `Bearer ${token}` }) };
  const response = await fetch(url, { ...options, headers, signal: AbortSignal.timeout(130_000) });
  if (response.status === 401 || response.redirected)
    location.assign(`/login?returnUrl=${encodeURIComponent(location.pathname + location.search)}`);
  if (!response.ok || response.redirected) throw new Error(`HTTP status ${response.status}`);
  return await response.text();
}
