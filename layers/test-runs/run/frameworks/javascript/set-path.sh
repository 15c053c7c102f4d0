# Puts the programs of the package on PATH. As in the scripts of a package, the programs of the workspaces above it are
# found too. A framework that a script has started keeps the PATH that the script has given it.
_folder=$PWD
_programs=
while [ -n "$_folder" ]; do
  _programs=$_programs$_folder/node_modules/.bin:
  _folder=${_folder%/*}
done
[ -n "$QUORATE_TEST_IN_SCRIPT" ] || export PATH="$_programs$PATH"
