/** The settings with which distributions forbid user namespaces to users other than root, by their names for sysctl. */
export const USER_NAMESPACE_SETTINGS = {
  'kernel.apparmor_restrict_unprivileged_userns': {
    forbids: '1',
    allows: '0',
    cause: 'AppArmor forbids user namespaces, as it does by default since Ubuntu 24.04',
  },
  'kernel.unprivileged_userns_clone': { forbids: '0', allows: '1', cause: 'the kernel allows user namespaces only to root' },
  'user.max_user_namespaces': { forbids: '0', allows: '10000', cause: 'user namespaces are switched off' },
};

/** `values`: those of the settings that this kernel has. @returns the cause and what to do; undefined if no setting is in the way */
export function whyNoUserNamespaces(values: Readonly<Record<string, string | undefined>>): string | undefined {
  const found = Object.entries(USER_NAMESPACE_SETTINGS).find(([name, { forbids }]) => values[name]?.trim() === forbids);
  if (!found) return undefined;
  const [name, { allows, cause }] = found;
  return `${cause} (run Tubo as root, or allow them to all users of the node with ${name}=${allows} in /etc/sysctl.d)`;
}
