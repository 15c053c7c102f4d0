# Completes the command line of quorate in zsh. Two generated functions describe the commands: `_quorate_is_command PATH`
# succeeds if the words lead to a command, and `_quorate_offer PATH PREVIOUS` offers the next word.
_quorate_ids() {
  [[ ${words[CURRENT]} == -* || "$words" == *--(url|token)* ]] || quorate completion zsh --ids "$1" 2>/dev/null
}
_quorate() {
  local previous=${words[CURRENT-1]} place='' word
  local -a entries
  for word in "${(@)words[2,CURRENT-1]}"; do
    [[ $word == -- ]] && { _files; return; }
    if _quorate_is_command "${place:+$place }$word"; then place="${place:+$place }$word"; fi
  done
  _quorate_offer "$place" "$previous"
}
if [[ ${funcstack[1]} == _quorate ]]; then _quorate "$@"; else compdef _quorate quorate; fi
