# Makes a user namespace and lets the system assign its ids, which only a process outside can request. It prints the pid
# of a process in the namespace, and ends with its input.
# Arguments: the arguments of `newuidmap` as one list, and those of `newgidmap` as another.
unshare --user /bin/sh -c 'echo $$; exec cat' | {
  read -r pid || exit
  # shellcheck disable=SC2086 # The lists are split into words.
  newuidmap "$pid" $1 && newgidmap "$pid" $2 && echo "$pid" || kill "$pid"
}
