#!/bin/sh
# npm runs this before it packs a checkout, or the clone of a git URL: it builds what the package consists of. An
# installation of a checkout itself runs it, too, and needs none of this.
set -eu
[ -n "${npm_package_resolved:-}" ] || exit 0
cd "$(dirname "$0")/.."
# With `npm install --global --install-links URL`, npm has installed nothing in the clone.
env -u npm_package_resolved npm_config_global=false npm_config_omit= sh scripts/install.sh
exec node_modules/.bin/node scripts/packages/dist.ts
