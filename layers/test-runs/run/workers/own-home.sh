# Gives a job a home folder in its work folder. `$_first_home` remains that of its image or machine.
_first_home=$HOME
HOME=$(pwd -P)/home
export HOME
[ -d "$HOME" ] || mkdir "$HOME"
