#!/bin/sh
# Builds the contents of the package. npm runs this script before it packs a checkout or the clone of a git URL. npm
# also runs it when it installs the dependencies of a checkout, and in that case there is nothing to do.
set -eu
[ -n "${npm_package_resolved:-}" ] || exit 0
cd "$(dirname "$0")/.."
# With `npm install --global --install-links URL`, npm has installed nothing in the clone.
env -u npm_package_resolved npm_config_global=false npm_config_omit= sh scripts/install.sh
exec node_modules/.bin/node scripts/packages/dist.ts
