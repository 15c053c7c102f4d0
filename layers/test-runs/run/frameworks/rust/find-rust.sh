# Finds Cargo and the toolchains. Jobs have their own `$HOME`, in which rustup would find none.
# shellcheck disable=SC2154 # `eval` sets `_account`.
eval "_account=~$(id -un 2>/dev/null)"
_cargo=$(command -v cargo) || [ ! -d "$_account/.cargo/bin" ] || PATH="$PATH:$_account/.cargo/bin"
for _home in "$HOME" "${_cargo%/.cargo/bin/cargo}" "$_account"; do
  [ -n "$RUSTUP_HOME" ] || [ ! -d "$_home/.rustup/toolchains" ] || export RUSTUP_HOME="$_home/.rustup"
done
