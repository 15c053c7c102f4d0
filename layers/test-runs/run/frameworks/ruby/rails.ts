import { readFileSync } from 'node:fs';
import type { Framework, FrameworkRequest, Observer } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { NotDivided } from '../common/not-divided.ts';
import { readList, readResults } from '../common/plugin-events.ts';
import { readStepLines } from '../common/step-files.ts';
import { batchFile, findRubyProgram, STEP_MODULE } from './ruby.ts';

export const RAILS_PLUGIN = {
  ...STEP_MODULE,
  'quorate_rails.rb': readFileSync(new URL('../plugins/ruby/quorate_rails.rb', import.meta.url), 'utf8'),
  'quorate_test_files.rb': readFileSync(new URL('../plugins/ruby/quorate_test_files.rb', import.meta.url), 'utf8'),
};
/** A script that loads the plugin. Spring is turned off, because its server would run the tests without the plugin. */
const REQUIRE_PLUGIN = `export RUBYLIB="$QUORATE_TEST_IN\${RUBYLIB:+:$RUBYLIB}" RUBYOPT="$RUBYOPT -rquorate_rails"
export DISABLE_SPRING=1`;

/** The commands of Rails that only run tests. `test:db` is none, because it also resets the database. */
const TEST_COMMAND = /^(?:t|test(?::(?:all|system|models|controllers|integration|units|functionals))?)$/;
/** Matches an argument that names a further task, as in `rails test:system test`. */
const TASK = /^(?:test$|\w+:[a-z])/;
const NEEDS_REQUEST = 'workers may share more than a database; --framework rails divides it';

const OBSERVER: Observer = {
  step: (command, whole) => ({
    script: `${REQUIRE_PLUGIN}\n${shellWords(command)}`,
    files: { ...RAILS_PLUGIN, whole },
  }),
};

/**
 * Returns the framework for the Minitest tests of Rails, or null for any other command. They are divided into files,
 * and only on request. Each batch loads all files, and is one of the parallel workers of Rails.
 */
export async function detectRails(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, split, needsList } = request;
  const [verb = '', ...args] = findRubyProgram({ command, name }, /^rails$/)?.args ?? [];
  const runsOnlyTests = TEST_COMMAND.test(verb) && (!verb.includes(':') || !args.some((word) => TASK.test(word)));
  if (name !== 'rails' && !runsOnlyTests) return null;
  if (command.some((word) => /^RUBY(?:OPT|LIB)=/.test(word))) throw new NotDivided('it sets RUBYOPT or RUBYLIB');
  // No other flag is a request, because commands with `--workers` or `--service` may rely on data in their one database.
  const isRequested = name === 'rails';
  if (!isRequested && !needsList) throw new NotDivided(NEEDS_REQUEST, OBSERVER);
  const script = `${REQUIRE_PLUGIN}\n${shellWords(command)}`;
  let reasonToStay = isRequested ? undefined : NEEDS_REQUEST;
  return {
    name: 'rails',
    startupMs: 3000,
    sharesProcess: true,
    list: { script, files: { ...RAILS_PLUGIN, ...(split === 'file' && { split }) } },
    async readList(result) {
      const [note] = await Array.fromAsync(readStepLines(result, 'notes'));
      // Filters and the quarantine need the list, so with them the files stay in one process instead of running whole.
      if (note !== undefined && !needsList) throw new NotDivided(note, OBSERVER);
      reasonToStay = note ?? reasonToStay;
      // The exit code does not count, because a check of the coverage or of the selection fails without tests.
      const tests = await readList({ ...result, exitCode: 0 }).catch(() => []);
      if (tests.length === 0) throw new NotDivided(note ?? 'Rails did not list its files', OBSERVER);
      return reasonToStay === undefined ? tests : tests.map((test) => ({ ...test, unit: 'all files' }));
    },
    configured: () => ({ notices: reasonToStay ? [`all tests run on one worker, because ${reasonToStay}`] : [] }),
    run: (tests) => ({
      script,
      files: { ...RAILS_PLUGIN, ...batchFile(tests), ...(reasonToStay === undefined && { divides: '' }) },
    }),
    readResults,
  };
}
