# Puts the programs of the package on PATH. As in the scripts of a package, the programs of the workspaces above it are
# found too.
folder=$PWD
programs=
while [ -n "$folder" ]; do
  programs=$programs$folder/node_modules/.bin:
  folder=${folder%/*}
done
export PATH="$programs$PATH"
