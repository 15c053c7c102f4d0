#!/bin/sh
# Installs the project's packages, and with them its own Node, when they are missing or older than the lock file.
set -eu
cd "$(dirname "$0")/.."

# This is a copy of the lock file of the last installation. With it, a checkout that changes only the time of the lock
# file does not contact the registry.
installed=node_modules/.installed-lock.json

up_to_date() {
  node_modules/.bin/node --version >/dev/null 2>&1 || return 1
  cmp -s package-lock.json "$installed" || [ node_modules/.package-lock.json -nt package-lock.json ]
}

if up_to_date; then exit 0; fi

if ! command -v npm >/dev/null 2>&1; then
  echo 'Quorate needs Node 20 or newer with npm for the installation, which includes the Node 26 that it runs on.' >&2
  exit 1
fi

echo 'Installing packages (once, and after the lock file changed) ...' >&2
npm ci --no-audit --no-fund --loglevel=error >&2
# Node is an optional package, because there is one for each kind of machine. npm silently skips it when the
# download fails, as it may while another npm fills the same cache.
has_node() {
  case "$(node_modules/.bin/node --version 2>/dev/null || echo none)" in
    v2[6-9].*) ;;
    *) return 1 ;;
  esac
}
has_node || npm ci --no-audit --no-fund --loglevel=error >&2
if ! has_node; then
  # If Node lacks a library, the attempt to start it prints that library's name.
  if [ -e node_modules/.bin/node ] && ! node_modules/.bin/node --version >&2; then
    echo "Node 26 is installed but does not start. If it lacks libatomic, install the system's package libatomic1 or libatomic." >&2
    exit 1
  fi
  echo 'Node 26 was not installed: either npm omits optional packages (see npm config get omit), or there is no build for this platform.' >&2
  exit 1
fi
touch node_modules/.package-lock.json
cp package-lock.json "$installed"
