# Mounts the images and writes the bundles of an attempt in a user namespace, and then runs a command.
#
# Arguments: the mount point and the options of the tmpfs for the bundles, the folder of the containers, the name of the
# mounts, `NAME=USER=LAYERS` for each container, the descriptor with a line for the bundle of each, the user of the job
# or nothing, its three folders, the folders that must be hidden, and the command.
tmpfs=$1 tmpfs_options=$2
shift 2
folder=$1 source=$2 containers=$3 bundles=$4 owner=$5 work=$6 outputs=$7 cwd=$8 hidden=$9
shift 9

prepare() {
  mount -t tmpfs -o "$tmpfs_options" none "$tmpfs" || return
  # Version 2 of control groups becomes read-only, because runtimes must not move the job to another group.
  [ ! -e /sys/fs/cgroup/cgroup.controllers ] || mount -o remount,bind,ro /sys/fs/cgroup || return
  for path in $hidden; do mount -t tmpfs -o ro none "$path" || return; done
  line=0
  for container in $containers; do
    name=${container%%=*} user=${container#*=} line=$((line + 1))
    mkdir "$tmpfs/$name" && sed -n "${line}p" "/proc/self/fd/$bundles" >"$tmpfs/$name/config.json" || return
    # A container without a folder uses the mount of another one.
    [ -d "$folder/$name" ] || continue
    [ ! -d "$folder/$name/volumes" ] || chown "${user%=*}" "$folder/$name/volumes"/* || return
    # With LIBMOUNT_FORCE_MOUNT2, which older versions of `mount` ignore, the list of layers may exceed 256 characters.
    cd "$folder/$name/layers" &&
      LIBMOUNT_FORCE_MOUNT2=always mount -t overlay \
        -o "nodev,userxattr,volatile,lowerdir=${container##*=},upperdir=../upper,workdir=../work" \
        "$source" ../rootfs || return
  done
  cd "$folder" || return
  [ -n "$owner" ] || return 0
  while [ "$cwd" != "$work" ]; do
    chown "$owner" "$cwd" || return
    cwd=${cwd%/*}
  done
  chown "$owner" "$work" "$outputs"
}

prepare 2>"$folder/problem" || { mv "$folder/problem" "$folder/unprepared"; exit 1; }
[ -z "$owner" ] || chown "$owner" /proc/self/fd/1 /proc/self/fd/2
eval 'exec "$@" '"$bundles<&-"
