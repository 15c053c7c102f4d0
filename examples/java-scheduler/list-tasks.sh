# Prints one command for each task. A real project would list its tests, packages or data files here.
for file in Scheduler.java list-tasks.sh; do
  echo "wc -l $file > \$QUORATE_OUTPUTS/lines"
done

# This task fails in its first try, like a test on a broken machine.
echo 'echo "this is try $TRY"; test "$TRY" -gt 1'
