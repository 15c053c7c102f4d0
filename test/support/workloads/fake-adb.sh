#!/bin/sh
# Stands for adb and the AndroidJUnitRunner of a device. Each device has files in the folder FAKE_DEVICES.
set -eu
device=$FAKE_DEVICES/$ANDROID_SERIAL

status() {
  printf 'INSTRUMENTATION_STATUS: %s\r\n' "class=${1%#*}" "test=${1#*#}"
  printf 'INSTRUMENTATION_STATUS_CODE: %s\r\n' "$2"
}

result() {
  status "$1" 1
  status "$1" "$2"
}

# instrument -w -r -e KEY VALUE COMPONENT
am() {
  test "$(cat "$device.app-debug.apk" "$device.app-debug-androidTest.apk")" = 'app tests'
  case "$5 $6 $ANDROID_SERIAL" in
    log*)
      for name in "CartTest#adds[it's \$5]" CartTest#crashesOnce NativeTest#loads StartBenchmark#cold; do
        result "com.example.$name" 0
      done
      result com.example.CartTest#ignored -3
      ;;
    *"#adds[it's \$5] "* | *'#loads emulator-'*) result "$6" 0 ;;
    *'#crashesOnce '*)
      if [ "$ANDROID_SERIAL" = R58M12ABCDE ] && mkdir "$device.crashed" 2>/dev/null; then
        status "$6" 1
        printf '%s\r\n' 'INSTRUMENTATION_RESULT: shortMsg=Process crashed.' 'INSTRUMENTATION_CODE: 0'
        return
      fi
      result "$6" 0
      ;;
    *) result "$6" -2 ;;
  esac
  printf 'INSTRUMENTATION_CODE: -1\r\n'
}

case $1 in
  install) cp "$4" "$device.${4##*/}" ;;
  shell) eval "$2" ;;
esac
