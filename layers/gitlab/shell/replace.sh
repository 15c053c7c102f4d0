# `_replace OLD NEW` replaces every occurrence of a text in `_path`.
_replace() {
  _rest=$_path _path=
  while :; do
    case $_rest in *"$1"*) _path=$_path${_rest%%"$1"*}$2 _rest=${_rest#*"$1"} ;; *) break ;; esac
  done
  _path=$_path$_rest
}
