const CHOOSE_DEVICES =
  'declare the devices with quorate up --device, and choose among them with --device and --constraint';
const NO_TELEMETRY = 'remove it; nothing is sent to Marathon';

/** Options for phones, for the services of Marathon and of its earlier versions, each with what to do instead. */
export const UNSUPPORTED_OPTIONS: ReadonlyMap<unknown, string> = new Map([
  ['vendorConfiguration', 'use --device, install the app with --setup, and list the tests with --list'],
  ['includeSerialRegexes', CHOOSE_DEVICES],
  ['excludeSerialRegexes', CHOOSE_DEVICES],
  [
    'deviceInitializationTimeoutMillis',
    'wait for the device in --setup; --queue-timeout limits the wait for a free one',
  ],
  ['screenRecordingPolicy', 'record the screen in the command that runs a test'],
  ['fallbackToScreenshots', 'take screenshots in the command that runs a test'],
  ['isCodeCoverageEnabled', 'enable coverage in the command that runs the tests'],
  ['analyticsConfiguration', 'remove it; the history needs no database, see --suite and --branch'],
  ['analyticsTracking', NO_TELEMETRY],
  ['bugsnagReporting', NO_TELEMETRY],
  ['ciConfiguration', 'pass the results to your CI with --junit'],
  ['outputConfiguration', 'choose the results with --results, --junit and --allure'],
  ['debug', 'remove it; --quiet prints less'],
  ['testClassRegexes', 'use a filter of the type simple-class-name, or --filter'],
]);

export const UNSUPPORTED_FILTERS: ReadonlyMap<unknown, string> = new Map([
  ['annotationData', 'use the type annotation, or select the tests in the command of --list'],
  ['allure', 'write the tests of the plan to a file for the type fully-qualified-test-name'],
]);
