# The start of every step that drives a device. adb has no reliable exit code, so a command on the device prints
# QUORATE_END last, which shows that the connection did not break.
# shellcheck disable=SC2154 # adb-scripts.ts sets the exit codes, the names of files and fields, and `no_screenshots`.

command -v adb >/dev/null || {
  echo 'adb is not on the PATH of the worker'
  exit 127
}
cr=$(printf '\r')
logcat_lines=5000

# `expect_device` ends the step if the device does not answer.
expect_device() {
  case $(adb shell echo QUORATE_END) in
    *QUORATE_END*) ;;
    *) exit "$device_lost" ;;
  esac
}

# `fail MESSAGE [CODE]` ends the step with the message as one line, unless the device is gone.
fail() {
  expect_device
  printf %s "$1" | tr '\r\n' '  '
  exit "${2:-1}"
}

# `capture FOLDER` saves a screenshot and the logcat. `adb logcat` would wait forever for a device that is gone, so
# logcat runs through `adb shell`.
capture() {
  mkdir -p "$1"
  [ -n "$no_screenshots" ] || adb exec-out screencap -p >"$1/$screenshot_file"
  adb shell logcat -d -v threadtime -t "$logcat_lines" >"$1/$logcat_file"
} </dev/null

# `add FIELD VALUE` adds a field to the log of `record`.
add() { printf 'INSTRUMENTATION_STATUS: %s=%s\n' "$@" >&3; }

# `request_capture PREFIX` names the next capture in the log, and prints its number for `watch`.
request_capture() {
  count=$((count + 1))
  add "$capture_field" "$1-$count"
  echo "$count"
}

# `record PREFIX list|run` copies the output of an instrumentation to PREFIX.log, and prints the events for `watch`.
record() {
  count=0
  result=
  while IFS= read -r line; do
    line=${line%"$cr"}
    case $line in 'INSTRUMENTATION_STATUS_CODE: '-[12]) request_capture "$1" ;; esac
    case $line in
      INSTRUMENTATION_STATUS_CODE:*) [ "$2" = list ] || add "$time_field" "$(date +%s.%N)" ;;
      INSTRUMENTATION_CODE:*) result=${line#* } ;;
      QUORATE_DEVICE*)
        printf '%s\n' "$line" >"$1.device"
        continue
        ;;
      QUORATE_END)
        [ "$result" = -1 ] || request_capture "$1"
        echo ended
        continue
        ;;
    esac
    printf '%s\n' "$line" >&3
  done
} 3>"$1.log"

# `watch PREFIX` handles the events of `record`. It is a separate stage, so that capturing does not delay the log.
watch() {
  while read -r event; do
    if [ "$event" = ended ]; then : >"$1.ended"; else capture "$1-$event"; fi
  done
}

# `instrument NAME list|run COMMAND` runs an instrumentation on the device. The line QUORATE_DEVICE has the properties
# on which `@SdkSuppress` and `@RequiresDevice` depend.
instrument() {
  out=$QUORATE_TEST_OUT/$1
  # shellcheck disable=SC2016 # The shell of the device expands this.
  describe='echo QUORATE_DEVICE $(getprop ro.build.version.sdk) $(getprop ro.hardware)'
  adb shell "$describe; logcat -c; { $3; } 2>&1; echo; echo QUORATE_END" | record "$out" "$2" | watch "$out"
  [ -e "$out.ended" ] || {
    echo 'the connection ended during the instrumentation'
    exit "$device_lost"
  }
  grep -q '^INSTRUMENTATION_CODE: -1' "$out.log" || expect_android "$out"
}

# `install_apk NAME ARGUMENT...` runs adb with the arguments up to three times, as Marathon does. A failure without a
# code of PackageManager is blamed on the connection or the system, not on the app.
install_apk() {
  apk=$1
  shift
  for _ in 1 2 3; do
    said=$(adb "$@" 2>&1) && printf '%s\n' "$said" | grep -q ^Success && return
  done
  # With these codes, the device is out of order, or the app is not made for it.
  for fault in INSUFFICIENT_STORAGE MEDIA_UNAVAILABLE CONTAINER_ERROR INTERNAL_ERROR UID_CHANGED ABORTED \
    USER_RESTRICTED VERIFICATION_TIMEOUT UPDATE_INCOMPATIBLE VERSION_DOWNGRADE \
    OLDER_SDK NO_MATCHING_ABIS CPU_ABI_INCOMPATIBLE MISSING_FEATURE MISSING_SHARED_LIBRARY; do
    case $said in *"INSTALL_FAILED_$fault"*) fail "$apk: $said" ;; esac
  done
  case $said in *INSTALL_*FAILED* | *'Failure ['* | *'Failed to parse'*) fail "$apk: $said" "$app_refused" ;; esac
  fail "$apk: $said"
}

# A worker checks this often whether Android has restarted, which it does by itself after a crash. The whole wait must
# be shorter than the inspection after a timeout.
recovery_checks=20
recovery_pause_seconds=2

is_android_up() {
  case $(adb shell 'service check activity; pm path android' 2>&1) in
    *': found'*package:*) ;;
    *) return 1 ;;
  esac
}

# `expect_android PREFIX` ends the worker if Android has crashed, in which case adbd still answers. It first gives
# Android time to restart, because the next worker sets the device aside if it cannot install the apps.
expect_android() {
  is_android_up && return
  expect_device
  : >"$1$down_suffix"
  checks=0
  until [ $((checks += 1)) -gt "$recovery_checks" ] || is_android_up; do
    echo 'waiting for Android to restart'
    adb shell sleep "$recovery_pause_seconds" || break
  done
  echo 'Android has crashed'
  exit "$device_lost"
} </dev/null
