import { join } from 'node:path';
import { buildOnce } from './build-once.ts';

export type Suite = 'trixie' | 'bookworm';

/** The paths of the files that a machine boots from, and of the private key that root accepts. */
export type DebianDisk = Readonly<Record<'image' | 'kernel' | 'initrd' | 'key', string>>;

const BASE_PACKAGES = [
  'apparmor',
  'curl',
  'dbus',
  'dbus-user-session',
  'e2fsprogs',
  'iproute2',
  'libpam-systemd',
  'linux-image-cloud-amd64',
  'openssh-server',
  'procps',
  'systemd-sysv',
  'udev',
];

/** QEMU's DHCP server names no gateway in a restricted network, but pasta needs a default route. */
const NETWORK = ['[Match]', 'Driver=virtio_net', '[Network]', 'Address=10.0.2.15/24', 'Gateway=10.0.2.2'].join('\n');

/** A minimal Debian with systemd, AppArmor and these packages, without those that they recommend. */
export async function debianDisk(suite: Suite, packages: readonly string[]): Promise<DebianDisk> {
  const included = [...new Set([...BASE_PACKAGES, ...packages])].toSorted();
  const folder = await buildOnce(
    suite,
    `mmdebstrap --variant=minbase --architectures=amd64 --include=${included.join()} ${suite} tree >build.log 2>&1 ||
      { tail -n 40 build.log >&2; exit 1; }
    echo machine >tree/etc/hostname
    printf '%s\\n' '127.0.0.1 localhost' '127.0.1.1 machine' '::1 localhost' >tree/etc/hosts
    echo 'nameserver 10.0.2.3' >tree/etc/resolv.conf
    echo '${NETWORK}' >tree/etc/systemd/network/qemu.network
    chroot tree systemctl enable systemd-networkd.service
    echo 'MaxSessions 100' >tree/etc/ssh/sshd_config.d/shared-connection.conf
    ssh-keygen -t ed25519 -N '' -C test -f key
    mkdir -p tree/root/.ssh
    mv key.pub tree/root/.ssh/authorized_keys
    cp tree/boot/vmlinuz-* kernel
    cp tree/boot/initrd.img-* initrd
    mke2fs -t ext4 -d tree image 32G
    rm -r --one-file-system tree`,
  );
  const path = (name: string) => join(folder, name);
  return { image: path('image'), kernel: path('kernel'), initrd: path('initrd'), key: path('key') };
}
