/** Packages and setup scripts of the Debian image for ECS guests. The scripts run inside the new system. */
import { ROOT_LABEL } from './make-ext4.ts';

export const SYSTEM_PACKAGES = [
  ...['systemd-sysv', 'udev', 'dbus', 'openssh-server', 'e2fsprogs', 'iproute2', 'procps', 'ca-certificates', 'curl', 'less'],
  // growpart needs fdisk.
  ...['cloud-init', 'cloud-guest-utils', 'fdisk'],
];
export const BOOT_PACKAGES = ['linux-image-cloud-amd64', 'grub-pc-bin'];

/** Leaves out manuals and translations, but not licences. Packages that are installed later are complete. */
export const DPKG_OPTIONS = [
  ...['doc/*', 'info/*', 'locale/*/*', 'man/*'].map((path) => `path-exclude=/usr/share/${path}`),
  ...['doc/*/copyright', 'man/man[1-9]'].map((path) => `path-include=/usr/share/${path}`),
];

export const GRUB_FILES = { boot: '/usr/lib/grub/i386-pc/boot.img', core: '/boot/grub/core.img' };

const write = (path: string, ...lines: string[]): string => `mkdir -p "$(dirname ${path})"\ncat >${path} <<'END'\n${lines.join('\n')}\nEND`;
const override = (unit: string, ...lines: string[]): string => write(`/etc/systemd/system/${unit}.d/feitian.conf`, ...lines);

/** Autologin is safe, because opening a guest's console already needs permission. The screen, tty1, asks for a password as usual. */
const loginAsRoot = (unit: string): string =>
  override(unit, '[Service]', 'ExecStart=', 'ExecStart=-/sbin/agetty --autologin root --noclear --keep-baud - 115200,38400,9600 $TERM');

/** Runs before the kernel is installed, so that its initrd is small from the start. */
export const INITRD_SCRIPT = [
  write('/etc/initramfs-tools/conf.d/feitian', 'MODULES=list', 'FSTYPE=ext4', 'RESUME=none'),
  write('/usr/share/initramfs-tools/modules.d/feitian', 'virtio_pci', 'virtio_blk'),
].join('\n');

/** /vmlinuz and /initrd.img are Debian's links to the newest kernel. Without noinit_itable, Linux would fill a grown disk with zeros. */
export const GRUB_SCRIPT = [
  write(
    '/boot/grub/grub.cfg',
    `linux /vmlinuz root=LABEL=${ROOT_LABEL} rootflags=noinit_itable rw console=tty0 console=ttyS0`,
    'initrd /initrd.img',
    'boot',
  ),
  `grub-mkimage -O i386-pc -o ${GRUB_FILES.core} -p '(,msdos1)/boot/grub' biosdisk part_msdos ext2 normal linux boot`,
].join('\n');

export const SYSTEM_SCRIPT = [
  // Each guest gets its own identity, and inherits nothing from the build host.
  'rm -f /etc/ssh/ssh_host_* /var/lib/dbus/machine-id /etc/hostname /etc/resolv.conf /etc/dpkg/dpkg.cfg.d/99mmdebstrap',
  ': >/etc/machine-id',
  write('/etc/hostname', 'localhost'),
  write('/etc/hosts', '127.0.0.1 localhost', '::1 localhost ip6-localhost ip6-loopback'),
  write('/etc/resolv.conf', 'nameserver 10.0.2.3'),
  // Without a locale, cloud-init compiles one at the first boot.
  write('/etc/default/locale', 'LANG=C.UTF-8'),
  write(
    '/etc/cloud/cloud.cfg.d/99_feitian.cfg',
    'datasource_list: [NoCloud, None]',
    // No RSA key: generating one takes many seconds without KVM.
    'ssh_genkeytypes: [ed25519, ecdsa]',
    'system_info: {network: {renderers: [networkd], activators: [networkd]}}',
  ),
  'systemctl enable systemd-networkd.service',
  override(
    'systemd-networkd-wait-online.service',
    ...['[Unit]', 'ConditionPathExistsGlob=/etc/systemd/network/*.network'],
    ...['[Service]', 'ExecStart=', 'ExecStart=-/lib/systemd/systemd-networkd-wait-online --any --timeout=5'],
  ),
  loginAsRoot('serial-getty@ttyS0.service'),
  loginAsRoot('console-getty.service'),
  // Without KVM, a busy node may need more than the usual 90 seconds to find the serial port. The console would then have no login.
  write('/etc/systemd/system.conf.d/feitian.conf', '[Manager]', 'DefaultDeviceTimeoutSec=10min'),
  // No background network traffic.
  'systemctl mask apt-daily.timer apt-daily.service apt-daily-upgrade.timer apt-daily-upgrade.service',
  // These are only for LVM, and slow down each boot.
  'systemctl mask e2scrub_reap.service e2scrub_all.timer',
].join('\n');
