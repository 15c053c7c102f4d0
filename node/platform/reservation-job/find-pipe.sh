# Sets the path of the pipe through which a reservation job learns whether its command still runs, and how it ended.
# The path contains the job's id, because jobs may share TMPDIR. It is hidden, because commands may empty
# that folder.
case ${TMPDIR-} in /*) quorate_pipe=$TMPDIR ;; *) quorate_pipe=/tmp ;; esac
[ -w "$quorate_pipe" ] || quorate_pipe=/tmp
quorate_pipe=$quorate_pipe/.quorate-$QUORATE_JOB_ID
