# shellcheck shell=bash
# Completes the command line of quorate in bash. Two generated functions describe the commands: `_quorate_is_command
# PATH` succeeds if the words lead to a command, and `_quorate_choose PATH PREVIOUS` sets `words`, `kind` and `files`
# for the next word.
# shellcheck disable=SC2207 # `mapfile` is missing from the bash of macOS.
_quorate() {
  local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD-1]}
  local path='' words='' kind='' files=0 index word
  for ((index = 1; index < COMP_CWORD; index++)); do
    word=${COMP_WORDS[index]}
    [[ $word == -- ]] && { COMPREPLY=($(compgen -f -- "$current")); return; }
    if _quorate_is_command "${path:+$path }$word"; then path="${path:+$path }$word"; fi
  done
  _quorate_choose "$path" "$previous"
  if ((files)); then COMPREPLY=($(compgen -f -- "$current")); return; fi
  if [[ $kind && $current != -* && ${COMP_WORDS[*]} != *--url* && ${COMP_WORDS[*]} != *--token* ]]; then
    words+=" $(quorate completion bash --ids "$kind" 2>/dev/null)"
  fi
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  if [[ ${#COMPREPLY[@]} -eq 0 && $current != -* ]]; then COMPREPLY=($(compgen -f -- "$current")); fi
}
complete -o filenames -F _quorate quorate
