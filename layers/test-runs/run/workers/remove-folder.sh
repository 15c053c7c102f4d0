# `remove_folder FOLDER` removes the entries of a folder in parallel, and then the folder. Tests may have left
# subfolders that are not writable. The modes of files stay, because other runs share some of them.
remove_folder() {
  for _part in "$1"/*; do
    rm -rf "$_part" &
  done
  wait
  rm -rf "$1" && return
  find "$1" -type d ! -perm -700 -exec chmod u+rwx {} \;
  rm -rf "$1"
} 2>/dev/null
