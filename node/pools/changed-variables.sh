# `quorate_changed ASSIGNMENT…` prints a word for each exported variable that differs from `quorate_before`, which is an
# earlier output of `env`: `,NAME` if `NAME=VALUE` is among its arguments, or else `,?NAME`. It reads each value from the
# shell, because a line of `env` may be part of a multi-line value.
quorate_changed() {
  command -p env | while IFS='=' read -r quorate_name quorate_value; do
    case $quorate_name in '' | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac
    eval "quorate_value=\${$quorate_name+$quorate_name=\$$quorate_name}"
    # This variable is set only after `env` has started, which would list it if the setup has run `set -a`.
    quorate_newline='
'
    # The empty line matches a name that is not a variable.
    # shellcheck disable=SC2154 # The script sets `quorate_before` ahead of the setup.
    case $quorate_newline$quorate_newline$quorate_before$quorate_newline in
      *"$quorate_newline$quorate_value$quorate_newline"*) continue ;;
    esac
    quorate_mark='?'
    for quorate_written; do [ "$quorate_written" != "$quorate_value" ] || quorate_mark=; done
    printf ,%s "$quorate_mark$quorate_name"
  done
}
