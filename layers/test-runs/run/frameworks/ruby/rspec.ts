import { readFileSync } from 'node:fs';
import { type Framework, type FrameworkRequest, isSplitRequested, type Observer } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';
import { ListingFailed, NotDivided } from '../common/not-divided.ts';
import { readList, readResults } from '../common/plugin-events.ts';
import { readStepLines } from '../common/step-files.ts';
import { batchFile, findRubyProgram, STEP_MODULE } from './ruby.ts';

const PLUGIN = {
  ...STEP_MODULE,
  'quorate_rspec.rb': readFileSync(new URL('../plugins/ruby/quorate_rspec.rb', import.meta.url), 'utf8'),
};
/**
 * A script that loads the plugin through SPEC_OPTS. RSpec adds the files that this variable requires to those of its
 * other options.
 */
const REQUIRE_PLUGIN = `export QUORATE_TEST_SPEC_OPTS="$SPEC_OPTS"
export SPEC_OPTS="$SPEC_OPTS --require '$QUORATE_TEST_IN/quorate_rspec.rb'"`;

const OBSERVER: Observer = {
  step: (command, whole) => ({ script: `${REQUIRE_PLUGIN}\n${shellWords(command)}`, files: observingRSpec(whole) }),
};

/** Observes only the first RSpec, because any further one is started by its tests. */
const OBSERVER_IN_PLACE: Observer = {
  step(command, whole) {
    const { script, files } = OBSERVER.step(command, whole);
    return { script, files: { ...files, alone: '' } };
  },
};

/**
 * Returns the files with which RSpec reports the cases of a command that runs whole.
 * @param whole the id of that command
 */
export function observingRSpec(whole: string): Readonly<Record<string, string>> {
  return { ...PLUGIN, 'observe-rspec.sh': REQUIRE_PLUGIN, whole };
}

/**
 * Returns the framework for RSpec, or null for any other command. RSpec is divided into files, whatever `split`
 * requests. Each batch loads all files, so that filters see all examples.
 */
export async function detectRSpec(request: FrameworkRequest): Promise<Framework | null> {
  const { command, name, needsList, isFollowed } = request;
  if (name !== 'rspec' && findRubyProgram({ command, name }, /^rspec$/) === null) return null;
  if (command.some((word) => word.startsWith('SPEC_OPTS='))) throw new NotDivided('it sets SPEC_OPTS');
  const script = `${REQUIRE_PLUGIN}\n${shellWords(command)}`;
  let notices: readonly string[] = [];
  return {
    name: 'rspec',
    startupMs: 500,
    sharesProcess: true,
    observer: OBSERVER_IN_PLACE,
    list: { script, files: { ...PLUGIN, ...(isSplitRequested(request) && { split: '' }) } },
    async readList(result) {
      const [reason, remedy] = await Array.fromAsync(readStepLines(result, 'notes'));
      // Filters and the quarantine need the list, so these files stay in one process instead of running whole.
      // In a script, a retry then repeats only them.
      const isOneUnit = (needsList === true || isFollowed === true) && remedy === 'together';
      if (reason !== undefined && !isOneUnit) throw new NotDivided(reason, OBSERVER);
      if (isOneUnit) notices = [`all tests run in one process, because ${reason}`];
      // RSpec runs nothing if it cannot load a file, and its own output says why.
      const tests = await readList(result).catch(() => {
        throw new ListingFailed('RSpec did not list its files', OBSERVER);
      });
      return isOneUnit ? tests.map((test) => ({ ...test, unit: 'all files' })) : tests;
    },
    configured: () => ({ notices }),
    run: (tests) => ({ script, files: { ...PLUGIN, ...batchFile(tests) } }),
    readResults,
  };
}
