import { DEVICE_LOST } from '../common/framework.ts';

/**
 * How often a worker checks whether Android has restarted, which it does by itself after a crash. The whole wait must
 * be shorter than the inspection after a timeout.
 */
const RECOVERY_CHECKS = 20;
const RECOVERY_PAUSE_SECONDS = 2;

/** The suffix of the file which shows that Android was down after an instrumentation. */
export const ANDROID_DOWN = '.down';

/**
 * Defines the shell function `expect_android PREFIX`, which is needed because adbd answers even if Android has crashed.
 * In that case the function ends the worker. It first gives Android time to restart, because the next worker sets the
 * device aside if it cannot install the apps.
 */
export const EXPECT_ANDROID = `is_android_up() {
  case $(adb shell 'service check activity; pm path android' 2>&1) in *': found'*package:*) ;; *) return 1 ;; esac
}
expect_android() {
  is_android_up && return
  expect_device
  : >"$1${ANDROID_DOWN}"
  checks=0
  until [ $((checks += 1)) -gt ${RECOVERY_CHECKS} ] || is_android_up; do
    echo 'waiting for Android to restart'
    adb shell sleep ${RECOVERY_PAUSE_SECONDS} || break
  done
  echo 'Android has crashed'
  exit ${DEVICE_LOST}
} </dev/null`;
