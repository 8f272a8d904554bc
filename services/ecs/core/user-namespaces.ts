/** The sysctl settings with which distributions forbid unprivileged user namespaces. */
export const USER_NAMESPACE_SETTINGS = {
  'kernel.apparmor_restrict_unprivileged_userns': {
    forbids: '1',
    allows: '0',
    cause: 'AppArmor forbids user namespaces, as it does by default since Ubuntu 24.04',
  },
  'kernel.unprivileged_userns_clone': { forbids: '0', allows: '1', cause: 'the kernel allows user namespaces only to root' },
  'user.max_user_namespaces': { forbids: '0', allows: '10000', cause: 'user namespaces are switched off' },
};

/** Why user namespaces are forbidden, with the fix; undefined if they are not. `values`: the current values of this kernel's settings. */
export function whyNoUserNamespaces(values: Readonly<Record<string, string | undefined>>): string | undefined {
  const found = Object.entries(USER_NAMESPACE_SETTINGS).find(([name, { forbids }]) => values[name]?.trim() === forbids);
  if (!found) return undefined;
  const [name, { allows, cause }] = found;
  return `${cause} (run Tubo as root, or allow them to all users of the node with ${name}=${allows} in /etc/sysctl.d)`;
}
