/** Configures a new or cloned guest on its first boot: host name, network and ssh keys. A VM uses cloud-init, a container a script. */
import { shellWords } from '../../base/shell-words.ts';
import type { Guest } from '../contract.ts';
import { GUEST_MAC, gatewayOf, PREFIX_LENGTH, SLIRP } from './addresses.ts';

/** Both keys are in OpenSSH format. */
export interface KeyPair {
  private: string;
  public: string;
}

/** `host` is the guest's ssh host key. The keeper and `ecs ssh` use `login` to log in as root. */
export interface GuestKeys {
  host: KeyPair;
  login: KeyPair;
}

/** The ssh key comment of login keys. The first boot uses it to remove the login keys inherited from the cloned disk. */
export const LOGIN_KEY_COMMENT = 'feitian-machine';
const REMOVE_LOGIN_KEYS = `[ ! -e /root/.ssh/authorized_keys ] || sed -i '/ ${LOGIN_KEY_COMMENT}$/d' /root/.ssh/authorized_keys`;

type GuestSettings = Pick<Guest, 'name' | 'id' | 'address' | 'keys'>;

/** The files of a seed disk for cloud-init (NoCloud), by name. They are JSON, which is valid YAML. */
export function cloudInitFilesOf({ name, id, address, keys }: GuestSettings, { host, login }: GuestKeys): Record<string, string> {
  const config = {
    disable_root: false,
    users: [{ name: 'root', ssh_authorized_keys: [login.public, ...keys] }],
    ssh_keys: { ed25519_private: host.private, ed25519_public: host.public },
    ssh_genkeytypes: ['ed25519'],
    manage_etc_hosts: 'localhost',
    bootcmd: [['cloud-init-per', 'instance', 'forget-logins', 'sh', '-c', REMOVE_LOGIN_KEYS]],
  };
  const device = {
    match: { macaddress: GUEST_MAC },
    'set-name': 'eth0',
    addresses: [`${address}/${PREFIX_LENGTH}`],
    gateway4: gatewayOf(address),
    nameservers: { addresses: [SLIRP.dns] },
  };
  return {
    'meta-data': JSON.stringify({ 'instance-id': id, 'local-hostname': name }),
    'user-data': `#cloud-config\n${JSON.stringify(config)}\n`,
    'network-config': JSON.stringify({ version: 2, ethernets: { eth0: device } }),
  };
}

/** A container's init script prints this line, at which point its network device exists. */
export const CONTAINER_BOOT_LINE = 'feitian: booting';
/** Exit code of the init script if it cannot write its files. */
export const SETUP_FAILED_CODE = 99;

/** The init script of a container: a fast substitute for cloud-init, which most images lack. It runs inside, so symlinks can't escape. */
export function containerScriptOf({ name, id, keys }: GuestSettings, { host, login }: GuestKeys): string {
  const print = (...lines: string[]): string => shellWords(['printf', '%s\\n', ...lines]);
  return `set -e
trap 'exit ${SETUP_FAILED_CODE}' EXIT
echo ${CONTAINER_BOOT_LINE}
mkdir -p /run/systemd/network
${print('[Match]', 'Name=host0', '[Link]', 'Unmanaged=yes')} >/run/systemd/network/00-feitian.network
if [ "$(cat /etc/feitian-machine 2>/dev/null)" != ${id} ]; then
  rm -f /etc/hostname /etc/machine-id /etc/resolv.conf /etc/ssh/ssh_host_*
  ${print(name)} >/etc/hostname
  ${print(id.repeat(3).slice(0, 32))} >/etc/machine-id
  ${print(`nameserver ${SLIRP.dns}`)} >/etc/resolv.conf
  grep -qsw localhost /etc/hosts || ${print('127.0.0.1 localhost')} >>/etc/hosts
  sed -i '/^127\\.0\\.1\\.1/d' /etc/hosts
  ${print(`127.0.1.1 ${name}`)} >>/etc/hosts
  umask 077
  mkdir -p /root/.ssh /etc/ssh
  ${print(host.private.trim())} >/etc/ssh/ssh_host_ed25519_key
  ${print(host.public)} >/etc/ssh/ssh_host_ed25519_key.pub
  ${REMOVE_LOGIN_KEYS}
  ${print('', login.public, ...keys)} >>/root/.ssh/authorized_keys
  umask 022
  ${print(id)} >/etc/feitian-machine
fi
trap - EXIT
exec /sbin/init cloud-init=disabled
`;
}
