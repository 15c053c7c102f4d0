# `append_to_env BUNDLE TEXT` extends the list of variables at the end of the `config.json` in a container's folder
# BUNDLE. If a name occurs twice, runtimes use the last value. The values may be secret, so they appear in the arguments
# of no process.
append_to_env() {
  config=$(cat "$1/config.json") &&
    printf '%s%s]}}' "${config%]??}" "$2" >"$1/config.json"
}
