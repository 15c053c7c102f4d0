// Some tests write their expected result if it is missing, and fail. A retry that finds the file compares the result
// with itself. Such files can have any name, so only the usual by-products of tests and servers are harmless.

/** Matches the usual names of expected results, which count even within a folder of by-products. */
const EXPECTED_RESULT =
  /snapshot|\.snap$|golden|baseline|approved|cassette|testdata|expect|__screenshots__|(?:^|\/)test_[^/]+\/test_[^/]+$/i;
/** Matches the usual folders for caches, builds and the state of servers. */
const WORK_FOLDER = /(?:^|\/)(?:\.[^/]+|node_modules|target|build|dist|te?mp|logs?|caches?)(?:\/|$)/;
const REPORT_FOLDER = /(?:^|\/)(?:coverage|htmlcov|junit|test[-_]output|(?:\w+[-_])?(?:reports?|results))(?:\/|$)/;
const REPORT = /(?:[jx]unit|report|coverage|results|lcov|cobertura)[^/]*\.(?:xml|json|html|txt|info|lcov)$/;
const PROFILE_OR_LOG = /(?:^|\/)(?:nohup|c|cover[^/]*)\.out$|\.log\.\d+$/;
const STATE_OF_SERVER = /\.(?:pid|lock|r?db|sqlite3?)(?:-\w+)?$/;
const BY_PRODUCTS = [WORK_FOLDER, REPORT_FOLDER, REPORT, PROFILE_OR_LOG, STATE_OF_SERVER];

/** Returns whether a test may compare its result with a new file. */
export function mayBeExpectedResult(path: string): boolean {
  return EXPECTED_RESULT.test(path) || !BY_PRODUCTS.some((pattern) => pattern.test(path));
}
