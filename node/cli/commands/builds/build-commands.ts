import { defineCommand } from '../../flags/define-command.ts';
import { atLeastOne } from '../../flags/options.ts';

export const BUILDS = defineCommand({
  name: 'builds',
  description: 'list builds, newest first, or show the timeline of one',
  operands: { '[ID]': "the build's Bazel invocation ID" },
  flags: {
    '--project <NAME>': 'filter by project; needed for an ID that several projects use',
    '--limit <N>': { help: 'maximum number of builds, or of jobs of one build', parse: atLeastOne, default: 20 },
  },
  epilog: `
Bazel reports its builds, and prints their links in the console, with:
  --bes_backend=grpc://127.0.0.1:8752 --bes_results_url=http://127.0.0.1:8750/ui/builds/`,
});
