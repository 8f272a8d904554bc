export { writeAccounts } from './accounts.ts';
export { type ClosedAddress, type FirewallRules, parseClosedAddress, rangeText, THIS_HOST, temporalChains } from './core/firewall-rules.ts';
export { allowsMounts, firewallProblem, inaccessibleAncestor, installationPaths, sandboxProblem } from './host-support.ts';
export { checkChains, hasTable, REFRESH_MS, removeTable, removeTables, removeTablesWith, writeTable } from './nftables.ts';
export { withOwnMounts } from './own-mounts.ts';
export { asUser, killUser, type Launch } from './run-as-user.ts';
export { openServiceUsers } from './service-users.ts';
export { UserDialer } from './user-dialer.ts';
export { openUserFirewall, type UserFirewall } from './user-firewall.ts';
