import { decodeText } from '../../../../src/base/decode-text.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { PipelineConfigRequest, JsonMap, RepositoryFiles } from './config.ts';
import { type ConfigFile, fileIn, findIncluded, type Include, INCLUDE_KINDS, type Origin } from './find-included.ts';
import { expandVariables, interpolate } from './interpolate.ts';
import { normalizeKeywords } from './normalize.ts';
import { parseYaml } from './parse-yaml.ts';
import { awaitAll, fail, failOn, LimitExceeded, locateRejection, type Position } from './problem.ts';
import { type GivenInputs, resolveInputs } from './resolve-inputs.ts';
import {
  checkSize,
  childOf,
  entriesOf,
  fromJson,
  isNull,
  itemsOf,
  mapTree,
  type MapTree,
  mergeMaps,
  scalarTree,
  stringOf,
  formatTree,
  toJsonMap,
  type Tree,
  withoutKey,
} from './tree.ts';
import { validate } from './validate.ts';

const NO_FILES: RepositoryFiles = { paths: async () => [], read: async () => null };
const HEADER_SCHEMA = {
  additionalProperties: false,
  properties: {
    spec: {
      type: ['object', 'null'],
      additionalProperties: false,
      properties: {
        inputs: { type: ['object', 'null'] },
        include: {},
        description: { type: 'string' },
        component: { $ref: '#/properties/spec/properties/component' },
      },
    },
  },
};

/**
 * The schema of an entry of `include`. GitLab's published schema does not allow variables in locations, and lacks the
 * includes of child pipelines.
 */
const INCLUDE_SCHEMA = {
  type: ['string', 'object'],
  additionalProperties: false,
  properties: {
    ...Object.fromEntries([...INCLUDE_KINDS, 'job', 'integrity'].map((key) => [key, { type: 'string' }])),
    ref: { type: ['string', 'number'] },
    file: { $ref: '#/definitions/string_file_list' },
    cache: { $ref: '#/definitions/include_cache' },
    rules: { $ref: '#/definitions/includeRules' },
    inputs: { $ref: '#/definitions/inputs' },
  },
};

/** One use of a file. */
interface Inclusion {
  readonly file: ConfigFile;
  readonly inputs: GivenInputs;
}

interface IncludeEntry extends Include {
  readonly rules: readonly JsonMap[] | null;
  readonly inputs: ReadonlyMap<string, Tree>;
}

/** Loads all files of a configuration, inserts their inputs, and merges them into one map. */
export function resolveIncludes(request: PipelineConfigRequest): Promise<MapTree> {
  const { root, repository } = request;
  const origin = { repository, prefix: '' };
  const loader = new FileLoader(request);
  if (root.kind === 'trigger') {
    return loader.expand(mapTree([['include', fromJson(root.include, root.position)]], root.position), origin, []);
  }
  const at = { file: root.path, line: 1, column: 1 };
  const values = entriesOf(fromJson(request.inputs, at));
  return loader.load({ file: fileIn(origin, root.path), inputs: { values, at, form: 'text' } }, []);
}

class FileLoader {
  readonly #request: PipelineConfigRequest;
  #files = 0;
  #values = 0;

  constructor(request: PipelineConfigRequest) {
    this.#request = request;
  }

  /**
   * Loads a file, merged with all files that it includes.
   * @param parents the inclusions that led to this one
   */
  async load(inclusion: Inclusion, parents: readonly Inclusion[]): Promise<MapTree> {
    rejectCycle(inclusion, parents);
    const { file, inputs } = inclusion;
    const [first, second] = await this.#parse(file, inputs.at);
    const hasHeader = second !== undefined && entriesOf(first).has('spec');
    if (!hasHeader && inputs.values.size > 0)
      fail(inputs.at, `given inputs not defined in the \`spec\` section of \`${file.name}\``);
    const body = hasHeader ? await this.#applyHeader(first, second, inclusion) : first;
    if (body.kind !== 'map')
      fail(body.at, 'invalid configuration format: the file should be a hash of jobs and keywords');
    return this.expand(body, file.origin, [...parents, inclusion]);
  }

  async expand(body: MapTree, origin: Origin | null, parents: readonly Inclusion[]): Promise<MapTree> {
    const included = await this.#mapIncludes(body, origin, (inclusion) => this.load(inclusion, parents));
    return mergeMaps([...included, withoutKey(body, 'include')], body.at);
  }

  async #mapIncludes<Result>(
    owner: Tree | undefined,
    origin: Origin | null,
    use: (inclusion: Inclusion) => Promise<Result>,
  ): Promise<readonly Result[]> {
    const entries = itemsOf(childOf(owner, 'include')).filter((entry) => !isNull(entry));
    const used = entries.map(async (entry) => {
      const inclusions = await locateRejection(entry.at, () => this.#find(entry, origin));
      return awaitAll(inclusions.map(use));
    });
    return (await awaitAll(used)).flat();
  }

  async #find(entry: Tree, origin: Origin | null): Promise<readonly Inclusion[]> {
    const { rules, inputs, ...include } = readInclude(entry, this.#request);
    if (rules !== null && !(await this.#request.allowsInclude(rules, origin?.repository ?? NO_FILES))) return [];
    // Count one file before `findIncluded` may fetch a project, so that the limit also caps the number of fetches.
    this.#countFiles(1, entry.at);
    const files = await findIncluded(include, origin, this.#request);
    this.#countFiles(files.length - 1, entry.at);
    return files.map((file) => ({ file, inputs: { values: inputs, at: entry.at, form: 'typed' } }));
  }

  #countFiles(count: number, at: Position): void {
    this.#files += count;
    if (this.#files <= LIMITS.pipelineIncludes) return;
    throw new LimitExceeded(at, `maximum of ${LIMITS.pipelineIncludes} nested includes are allowed (pipelineIncludes)`);
  }

  async #parse(file: ConfigFile, at: Position): Promise<readonly [Tree, Tree | undefined]> {
    const text = await locateRejection(at, async () => {
      const bytes = await file.read();
      if (bytes.length <= LIMITS.pipelineFileBytes) return decodeText(bytes, `file \`${file.name}\``);
      fail(
        at,
        `file \`${file.name}\` is too big: it has more than ${LIMITS.pipelineFileBytes} bytes (pipelineFileBytes)`,
      );
    });
    checkSize(this.#values, at);
    const [first, second] = parseYaml(text, file.name).filter((document) => !isNull(document));
    if (first === undefined) fail(at, `file \`${file.name}\` is empty`);
    this.#values += first.size + (second?.size ?? 0);
    return [first, second];
  }

  async #applyHeader(header: Tree, body: Tree, { file, inputs }: Inclusion): Promise<Tree> {
    failOn(validate(HEADER_SCHEMA, header, 'header'));
    const spec = childOf(header, 'spec');
    const shared = await this.#mapIncludes(spec, file.origin, (included) =>
      this.#parse(included.file, included.inputs.at),
    );
    const declared = joinInputs([...shared.map(([first]) => first), spec]);
    const exposed = itemsOf(childOf(spec, 'component')).map(formatTree);
    const component = exposed.map(
      (key) => [key, scalarTree(file.origin?.component?.[key] ?? null, header.at)] as const,
    );
    const context = new Map([
      ['inputs', resolveInputs(declared, inputs)],
      ['component', mapTree(component, header.at)],
    ]);
    return interpolate(body, mapTree(context, header.at), this.#request.variables);
  }
}

function joinInputs(specs: readonly (Tree | undefined)[]): ReadonlyMap<string, Tree> {
  const inputs = new Map<string, Tree>();
  for (const [name, input] of specs.flatMap((spec) => [...entriesOf(childOf(spec, 'inputs'))])) {
    if (inputs.has(name)) fail(input.at, `duplicate input keys found: ${name}`);
    inputs.set(name, input);
  }
  return inputs;
}

/**
 * Fails if a file includes itself with the same inputs. Other inputs are allowed, because a rule can end that
 * recursion.
 */
function rejectCycle(inclusion: Inclusion, parents: readonly Inclusion[]): void {
  const inputsOf = ({ inputs }: Inclusion): string => formatTree(mapTree(inputs.values, inputs.at));
  const start = parents.findIndex(
    (parent) => parent.file.name === inclusion.file.name && inputsOf(parent) === inputsOf(inclusion),
  );
  if (start === -1) return;
  const names = [...parents.slice(start), inclusion].map(({ file }) => file.name);
  fail(inclusion.inputs.at, `nested includes form a cycle: ${names.join(' → ')}`);
}

/** Validates an entry of `include` and expands the variables in its location. */
function readInclude(written: Tree, { variables, privateKeys }: PipelineConfigRequest): IncludeEntry {
  const expand = (tree: Tree): string =>
    expandVariables(formatTree(tree), tree.at, (key) => {
      if (privateKeys?.has(key))
        fail(tree.at, `${key} is private or uses a private variable, so it cannot be in the location of an include`);
      return variables.get(key) ?? '';
    });
  const entry =
    stringOf(written) === undefined
      ? normalizeKeywords(written)
      : mapTree([[/^https?:\/\//.test(expand(written)) ? 'remote' : 'local', written]], written.at);
  failOn(validate(INCLUDE_SCHEMA, entry, 'include'));
  const [kind, ...more] = INCLUDE_KINDS.filter((key) => childOf(entry, key) !== undefined);
  if (kind === undefined || more.length > 0)
    fail(entry.at, `each include must use exactly one of: ${INCLUDE_KINDS.join(', ')}`);
  const valuesOf = (key: string): readonly string[] => itemsOf(childOf(entry, key)).map(expand);
  const firstValueOf = (key: string): string | null => valuesOf(key)[0] || null;
  const rules = childOf(entry, 'rules');
  return {
    kind,
    location: firstValueOf(kind) ?? '',
    files: valuesOf('file'),
    ref: firstValueOf('ref'),
    job: firstValueOf('job'),
    integrity: firstValueOf('integrity'),
    rules: rules === undefined ? null : itemsOf(rules).map(toJsonMap),
    inputs: entriesOf(childOf(entry, 'inputs')),
  };
}
