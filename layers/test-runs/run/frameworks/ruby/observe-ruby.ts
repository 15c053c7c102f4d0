import { globSync, readFileSync } from 'node:fs';
import type { TestStep } from '../common/framework.ts';
import { RAILS_PLUGIN } from './rails.ts';

const OBSERVER = readFileSync(new URL('../plugins/ruby/quorate_observe.rb', import.meta.url), 'utf8');
/**
 * A script that loads the observer, unless its path has blanks, which RUBYOPT cannot name. Spring is turned off, because
 * its server would run the tests without the observer.
 */
const REQUIRE_OBSERVER = `case $QUORATE_TEST_IN in
*[[:space:]]*) ;;
*) export RUBYOPT="$RUBYOPT -r$QUORATE_TEST_IN/quorate_observe" DISABLE_SPRING=1 ;;
esac`;

/** Returns whether a folder or one of its subfolders is a project of Ruby. */
export function hasRubyProject(folder: string): boolean {
  return globSync('{,*/}{Gemfile,Rakefile,.rspec,bin/rails,bin/rspec}', { cwd: folder }).length > 0;
}

/**
 * Adds to the step of a script what makes RSpec and Minitest report their cases, however the script starts them.
 * @param step has the files of `observingRSpec`
 */
export function observingRuby({ script, files, ...step }: TestStep): TestStep {
  const plugins = { ...RAILS_PLUGIN, 'quorate_observe.rb': OBSERVER };
  return { ...step, script: `${REQUIRE_OBSERVER}\n${script}`, files: { ...files, ...plugins } };
}
