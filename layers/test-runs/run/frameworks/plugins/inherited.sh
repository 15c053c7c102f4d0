# Prints what a process has inherited that the step of its tests would lack: open file descriptors, exported functions,
# and the variables whose names a shell cannot have. Only Linux shows all of them. See ../../scripts/hooks.ts.
#
# Usage: sh inherited.sh PROCESS, as a child of that process
exec 2>/dev/null
for _descriptor in 3 4 5 6 7 8 9; do
  # Node passes no descriptor on to its children.
  if [ -e "/dev/fd/$_descriptor" ] || [ -f "/proc/$1/fd/$_descriptor" ]; then echo "$_descriptor"; fi
done
# Package managers copy their settings and manifests into such variables.
LC_ALL=C grep -azvE '^([A-Za-z_][A-Za-z0-9_]*=|npm_)' "/proc/$1/environ" | tr '\0' '\n' | sort
