import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { parsePoolFile } from '../../node/cli/commands/pools/pool-file.ts';
import { parseDocuments, textIn } from '../../node/cli/flags/parse-documents.ts';
import { parseRemote } from '../../node/client/git.ts';
import * as framed from '../../layers/gitlab/runner-api/translation/framed-log.ts';
import { INITIAL_LOG_READING, readLog, readLogEnd } from '../../layers/gitlab/runner-api/translation/log-lines.ts';
import { unzip, writeZip } from '../../layers/gitlab/archives/zip.ts';
import { expandVariables } from '../../layers/gitlab/pipelines/config/interpolate.ts';
import { parseYaml, plainScalar } from '../../layers/gitlab/pipelines/config/parse-yaml.ts';
import { durationMs } from '../../layers/gitlab/pipelines/plan/duration.ts';
import { globMatcher } from '../../layers/gitlab/pipelines/plan/path-patterns.ts';
import { planPipeline } from '../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import { parseDotenvReport } from '../../layers/gitlab/pipelines/run/job-outputs.ts';
import { parseExpression, parsePattern } from '../../layers/gitlab/pipelines/variables/expression.ts';
import { parseVariablesFile } from '../../layers/gitlab/pipelines/variables/project-variables.ts';
import { Rejection } from '../../src/base/errors.ts';
import { LIMITS } from '../../src/base/limits.ts';
import { parseAttributes } from '../../src/content/file-attributes.ts';
import { parseListedRefs } from '../../layers/gitlab/rules/forges/list-refs.ts';
import { readDelivery } from '../../layers/gitlab/rules/forges/read-delivery.ts';
import { parseRef } from '../../layers/gitlab/rules/forges/repository.ts';
import { Variables } from '../../layers/gitlab/rules/job/variables.ts';
import { jobSpecSchema } from '../../src/jobs/spec.ts';
import { requestOf } from '../layers/gitlab/pipelines/plan/planning.ts';
import { describeParsers, text } from './describe-parsers.ts';
import { inFiles } from './in-files.ts';

const AT = { file: 'ci.yml', line: 1, column: 1 };
const REFERENCES = 'a $A ${B} %A% $$ $FILE/b';
const VARIABLES = [
  { key: 'A', value: 'one $B' },
  { key: 'B', value: 'two' },
  { key: 'FILE', value: 'three', file: true as const },
];
const EXAMPLES = ['extends-anchors', 'matrix', 'expressions', 'only-except', 'caches'].map((name) =>
  readFileSync(join(import.meta.dirname, '../pipelines', name, '.gitlab-ci.yml')),
);
const WITH_INPUTS = `spec:
  inputs:
    name: { default: one, regex: ^o }
---
$[[ inputs.name | truncate(0,2) ]]:
  script: ["echo $[[ inputs.name | expand_vars ]]", !reference [.a, b]]
.a: { b: make }
`;

const archive = await buffer(
  writeZip(
    [
      { kind: 'directory', path: 'a', size: 0 },
      { kind: 'file', path: 'a/b', size: 3, permissions: 0o755, open: async () => Readable.from([Buffer.from('abc')]) },
      { kind: 'symlink', path: 'c', size: 3, target: async () => 'a/b' },
    ],
    { mtime: new Date(1980, 0, 1) },
  ),
);

describeParsers([
  {
    name: 'YAML',
    samples: ['a: &x [1, "b", {c: d}]\ne: *x\n<<: {f: !reference [a, b]}\ng: |\n  h\n---\n- i\n'],
    parse: text((yaml) => parseYaml(yaml, 'ci.yml')),
  },
  {
    name: 'plain scalars of YAML',
    samples: ['-1_000.5e+3', '0x1F', '1:30:00', 'yes'],
    parse: text((scalar) => plainScalar(scalar, AT)),
  },
  { name: '.gitlab-ci.yml', samples: [...EXAMPLES, WITH_INPUTS], parse: text((yaml) => planPipeline(requestOf(yaml))) },
  {
    name: 'conditions',
    samples: [`($A == "a" || !$B) && $A =~ /^a\\/(b|c)+$/i && $B != null && $A !~ 'c'`],
    parse: text((condition) => parseExpression(condition)(new Variables(VARIABLES))),
  },
  {
    name: 'lists of refs',
    samples: [`0050${'a'.repeat(40)} HEAD symref-target:refs/heads/main\n003d${'a'.repeat(40)} refs/heads/main\n0000`],
    parse: parseListedRefs,
  },
  { name: 'names of refs', samples: ['refs/heads/a/b', 'refs/pull/7/head'], parse: text(parseRef) },
  {
    name: 'deliveries of webhooks',
    samples: [JSON.stringify({ repository: { full_name: 'a/b' }, ref: 'refs/heads/main', after: 'a'.repeat(40) })],
    parse: text((body) => readDelivery('push', body, { url: 'https://git.example/a/b' })),
  },
  { name: 'patterns in conditions', samples: ['/^(a|b){2}[c-d]*$/i'], parse: text(parsePattern) },
  {
    name: 'lists of modes and times',
    samples: ['1577934245 600 ./a b\n-1 2755 ./c/d\n'],
    parse: (list) => parseAttributes([list], new Set(['a b', 'c/d'])),
  },
  { name: 'durations of GitLab', samples: ['3 weeks and two days, 1.5h', '1:30:00'], parse: text(durationMs) },
  {
    name: 'globs of GitLab',
    samples: ['src/**/{a,b}*.[ch]?'],
    parse: text((glob) => globMatcher(glob)(`src/${'a/'.repeat(30)}${'a'.repeat(60)}.cc`)),
  },
  {
    name: 'variables in includes',
    samples: [REFERENCES],
    parse: text((value) => expandVariables(value, AT, (key) => key)),
  },
  {
    name: 'variables of pipelines',
    samples: [REFERENCES],
    parse: text((value) => new Variables([...VARIABLES, { key: 'C', value }]).parts('$C')),
  },
  {
    name: 'variables of GitLab servers',
    samples: [REFERENCES],
    parse: text((value) => new Variables([], 'runner').expand(value)),
  },
  {
    name: 'variables files',
    samples: [
      '# a\nexport A = "b c"\nD=e # f\nG=\'h\ni\'\n',
      'A: 1.10\nB: {values: {"*": c}, masked: false}\n',
      '[{"key":"A","value":"b","raw":true}]',
    ],
    parse: text((file) => parseVariablesFile(file, 'variables')),
  },
  {
    name: 'files of pools',
    samples: ['driver: {kind: local}\nmachine:\n  labels: {a: 1.10}\nmax: 4\n', '{"machine": {"cpu": 2}, "max": 4}'],
    parse: text((file) => parsePoolFile(file, 'pool')),
  },
  {
    name: 'job files',
    samples: ['command: [sleep, 1]\nlabels: &l {a: 1.10}\nenv: {<<: *l}\n---\nretry: {max: 2}\n'],
    parse: text((file) => parseDocuments(file, 'job', textIn(jobSpecSchema))),
  },
  {
    name: 'dotenv reports',
    samples: ['# a\n A = b c\nD=\n'],
    parse: text((report) => parseDotenvReport(report, 'it')),
    maxBytes: LIMITS.pipelineDotenvBytes,
  },
  { name: 'git remotes', samples: ['https://a:b@host:1/c/d.git/', 'git@host:c/d.git'], parse: text(parseRemote) },
  {
    name: 'logs of gitlab-runner',
    samples: ['2030-01-01T00:00:00.000000Z 00O section_start:1:a\r\u001B[0Kb\n2030-01-01T00:00:00.000000Z 01E+c\n'],
    parse: (log) => readLogEnd(readLog(INITIAL_LOG_READING, log, 0).reading, 0),
  },
  {
    name: 'framed logs of gitlab-runner',
    samples: ['text\nquorate:begin:0123456789ab;\nquorate:stdout:0:YWJj;\nquorate:exit:0:files;\n'],
    parse: (log) => framed.readFramedLog(framed.INITIAL_FRAMED_READING, log, 0),
  },
  {
    name: 'zip archives',
    samples: [archive],
    parse: inFiles('archive.zip', ({ file, folder }) =>
      unzip(file, join(folder, 'content'), {
        maxBytes: 1024 * 1024,
        tooLarge: () => new Rejection('tooLarge', 'too large'),
      }),
    ),
  },
]);
