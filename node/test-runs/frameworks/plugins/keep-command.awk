# Cargo calls this instead of each test program and of rustdoc. It writes a shell script that starts the program in the
# same way on any worker: in that folder, and with the variables that Cargo has added.
# Without arguments, it prints the variables that were there before.

function replaced(text, old, new,    done, at) {
  done = ""
  while (old != "" && (at = index(text, old)) > 0) {
    done = done substr(text, 1, at - 1) new
    text = substr(text, at + length(old))
  }
  return done text
}

# The folder in the variable `name` becomes the shell variable `variable`.
function relocated(text, name, variable) {
  if (ENVIRON[name] == "") return text
  variable = "'\"$" variable "\"'"
  return replaced(replaced(text, ENVIRON[name] "/", variable "/"), ENVIRON[name] "'", variable "'")
}

function quoted(text) {
  text = relocated("'" replaced(text, "'", "'\\''") "'", "QUORATE_TEST_BUILD", "QUORATE_TEST_BUILD")
  return relocated(relocated(text, "QUORATE_CARGO_ROOT", "root"), "QUORATE_CARGO_WORK", "_work")
}

function lineOf(name) {
  return replaced(name "=" ENVIRON[name], "\n", " ")
}

BEGIN {
  if (ARGC == 1) {
    for (name in ENVIRON) print lineOf(name)
    exit
  }
  while ((getline line < (ENVIRON["QUORATE_TEST_IN"] "/variables")) > 0) before[line] = 1
  number = 0
  while ((getline line < (script = ENVIRON["QUORATE_CARGO_KEPT"] "/" number ".sh")) > 0) {
    close(script)
    number++
  }
  "pwd -P" | getline folder
  command = "cd " quoted(folder) " && exec env"
  for (name in ENVIRON)
    if (!(lineOf(name) in before) && name !~ /^(_|PWD|OLDPWD|SHLVL|(CARGO_)?MAKEFLAGS|MFLAGS)$/)
      command = command " " quoted(name "=" ENVIRON[name])
  for (at = 1; at < ARGC; at++) {
    # rustdoc would call this file for each doctest.
    if (ARGV[at] ~ /^--(test-)?runtool(-arg)?$/) at++
    else command = command " " quoted(ARGV[at])
  }
  print command > script
  print "quorate-kept " number " " ENVIRON["CARGO_PKG_NAME"]
  exit
}
