#!/bin/sh
# Installs a package on a copy of this machine that lacks the checkout, starts the node as its unit does, runs a job,
# does the same with a worker, installs the package again as an upgrade does, and removes it. Prints what the scripts of the package ask of systemd,
# and what is there after each step.
# Usage, as the first process of its own mount and process namespaces: install-package.sh PACKAGE EMPTY-FOLDER CHECKOUT
set -eu
package=$1 folder=$2 checkout=$3

# Reads the files of this machine, and writes to memory.
mount -t tmpfs tmpfs "$folder"
mkdir "$folder/changes" "$folder/work" "$folder/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$folder/changes,workdir=$folder/work" "$folder/root"
cd "$folder/root"
mount -t proc proc proc
mount -t tmpfs tmpfs dev
mknod -m 666 dev/null c 1 3
mknod -m 666 dev/urandom c 1 9
mount --bind "$(dirname "$package")" mnt
mkdir -p ".$checkout" run/systemd/system
mount -t tmpfs tmpfs ".$checkout"
# Nothing may reach the services of this machine.
rm -f usr/bin/systemctl
printf '#!/bin/sh\necho "systemctl $*"\n' >usr/bin/systemctl
chmod +x usr/bin/systemctl
# Nor its kernel. For the upgrade, AppArmor has version 3, which accepts the profile without the rules of version 4.
rm -f usr/sbin/apparmor_parser usr/bin/aa-enabled
mkdir -p etc/apparmor.d
printf '#!/bin/sh\n[ -e /apparmor-3 ] && { [ $1 != --skip-kernel-load ] || ! grep -qE "abi/4|userns,"; } && echo "apparmor_parser $*"\n' >usr/sbin/apparmor_parser
printf '#!/bin/sh\n' >usr/bin/aa-enabled
chmod +x usr/sbin/apparmor_parser usr/bin/aa-enabled
# Other packages matter neither to the time nor to the result.
rm -rf var/lib/dpkg var/lib/rpm
mkdir -p var/lib/dpkg/info var/lib/dpkg/updates var/lib/rpm
touch var/lib/dpkg/status

case $package in
  *.deb)
    install_package() { chroot . dpkg --force-depends --install "/mnt/$(basename "$package")"; }
    remove_package() { chroot . dpkg --remove quorate; }
    ;;
  *.rpm)
    install_package() { chroot . rpm --upgrade --replacepkgs --nodeps "/mnt/$(basename "$package")"; }
    remove_package() { chroot . rpm --erase quorate; }
    ;;
esac
# Only what the scripts of the package print.
calls() { grep -e ^systemctl -e ^apparmor_parser || true; }

echo '== install'
install_package | calls

cat >>etc/quorate/environment <<'SETTINGS'
QUORATE_BOOTSTRAP=true
QUORATE_HTTP=127.0.0.1:0
QUORATE_P2P=127.0.0.1:0
QUORATE_GRPC=127.0.0.1:0
SETTINGS
echo '== job'
chroot . sh -eu <<'COMMANDS'
command=$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/quorate.service)
data=/var/lib/quorate
(
  set -a
  . /etc/quorate/environment
  exec setpriv --reuid quorate --regid quorate --init-groups --no-new-privs $command >/tmp/quorate.log 2>&1
) &
node=$!
until [ -s $data/node.json ] && [ -s $data/admin.token ]; do
  kill -0 $node || { cat /tmp/quorate.log >&2; exit 1; }
  sleep 0.1
done
QUORATE_URL=http://$(sed -n 's/.*"http": *"\([^"]*\)".*/\1/p' $data/node.json)
QUORATE_TOKEN=$(cat $data/admin.token)
export QUORATE_URL QUORATE_TOKEN
quorate run -- id --user --name
"$(dirname "$(readlink -f "$(command -v quorate)")")/../bin/node" -e 'fetch(`${process.env.QUORATE_URL}/ui/`).then((page) => process.exit(page.ok ? 0 : 1))'

echo '== worker'
(umask 077 && quorate token create --worker --pool test >/etc/quorate/worker.token 2>/dev/null)
unit=/usr/lib/systemd/system/quorate-worker.service
command=$(sed -n 's/^ExecStart=//p' $unit) user=$(sed -n 's/^User=//p' $unit) input=$(sed -n 's/^StandardInput=file://p' $unit)
env --unset QUORATE_TOKEN setpriv --reuid "$user" --regid "$user" --init-groups --no-new-privs $command <"$input" >/tmp/worker.log 2>&1 &
worker=$!
until quorate runners --json | grep --quiet '"pool"'; do
  kill -0 $worker || { cat /tmp/worker.log >&2; exit 1; }
  sleep 0.5
done
quorate run --constraint 'pool == test' -- sh -c "id --user --name; cat $input /proc/$worker/fd/0 $data/cluster.key 2>/dev/null || true"
kill $worker
wait $worker
kill $node
wait $node || true
COMMANDS

echo '== upgrade'
touch apparmor-3
install_package | calls
grep --count ^QUORATE_BOOTSTRAP=true etc/quorate/environment
ls etc/apparmor.d/quorate usr/libexec/quorate/*.conf "$(sed -n 's|^ExecStopPost=-/\([^ ]*\).*|\1|p' usr/lib/systemd/system/quorate.service)"
echo '== removal'
remove_package | calls
find etc/apparmor.d/quorate usr/bin/quorate usr/libexec/quorate usr/share/doc/quorate 2>/dev/null || true
ls var/lib/quorate/admin.token
