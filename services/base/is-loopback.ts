/**
 * Whether a host name or IP address, without a port, always means the local host. Security checks rely on it, so only the canonical spellings count:
 * `127.example.com` is a name that anybody can own.
 */
export const isLoopback = (host: string): boolean => /^(localhost|127(\.\d+){3}|::1|\[::1\])$/.test(host);
