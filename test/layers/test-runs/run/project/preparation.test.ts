import { describe, expect, it } from 'vitest';
import { folderRepository } from '../../../../../node/client/folder-repository.ts';
import {
  dividePreparation,
  inputsOfPreparation,
  linkedSources,
} from '../../../../../layers/test-runs/run/project/preparation.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const EDITABLE = `python3 -m venv .venv && .venv/bin/pip install -e ".[test]"`;
const PLAIN = { 'pyproject.toml': '[build-system]\nbuild-backend = "hatchling.build"\n' };
const scripts = (name: string, script: string) => ({
  'a/package.json': JSON.stringify({ scripts: { [name]: script } }),
});

async function inputsOf(script: string, files: Readonly<Record<string, string>>) {
  const { path: root } = await projectFolder({ 'code.py': '', ...files });
  return inputsOfPreparation(script, { root, cwd: '', sources: await folderRepository(root).entries() });
}

describe('a preparation', () => {
  it('depends on which programs and top modules exist', async () => {
    const linked = ['a/cli.js', 'b/bin/b.js', 'lib/src/pack/__init__.py', 'top.py'];
    const others = ['a/other.js', 'lib/pyproject.toml', 'lib/src/pack/inner.py', 'test_top.py'];
    const { path: root } = await projectFolder({
      'a/package.json': JSON.stringify({ bin: './cli.js' }),
      'b/package.json': JSON.stringify({ bin: { b: 'bin/b.js', absent: 'bin/absent.js' } }),
      'broken/package.json': '{',
      ...Object.fromEntries([...linked, ...others].map((path) => [path, ''])),
    });
    expect(linkedSources({ root, cwd: '', sources: await folderRepository(root).entries() })).toEqual(linked);
  });

  it.each([
    ['npm ci && npm run build && npm i', { install: 'npm ci', rest: 'npm run build && npm i' }],
    [
      'uv venv v && . v/bin/activate && pip install .',
      { install: 'uv venv v && . v/bin/activate', rest: '. v/bin/activate && pip install .' },
    ],
    ['npm ci && make || true', null],
    ['make && npm ci', null],
    ['pip install cython && make', null],
    ['npm ci', null],
  ])('is divided after its installations: %s', (script, parts) => {
    expect(dividePreparation(script, { root: '/', cwd: '', sources: [] })).toEqual(parts);
  });

  it.each([
    ['npm ci', scripts('prepare', 'husky'), ['a/package.json']],
    ['npm ci --ignore-scripts && npx playwright install chromium', scripts('prepare', 'tsc'), ['a/package.json']],
    ['pnpm install --frozen-lockfile', { 'patches/x.patch': '' }, ['patches/x.patch']],
    [
      `pip install -q 'pytest>=8' -r deps/a.in`,
      { 'deps/a.in': 'attrs==1 # why\n-r b.in', 'deps/b.in': 'six' },
      ['deps/a.in', 'deps/b.in'],
    ],
    [EDITABLE, PLAIN, ['pyproject.toml']],
    ['uv sync --frozen', PLAIN, ['pyproject.toml']],
    ['go mod download', { 'go.sum': '' }, ['go.sum']],
  ])('depends only on the lists of dependencies: %s', async (script, files, inputs) => {
    expect(await inputsOf(script, files)).toEqual(inputs);
  });

  it.each([
    ['pip install .', PLAIN],
    ['pip install libs/shop', {}],
    ['pip install shop.whl', {}],
    ['pip install shop.tgz', {}],
    ['pip install shop.tar.bz2', {}],
    ['pip install -r a.txt', { 'a.txt': 'shop.whl[test] ; python_version > "3"' }],
    ['pip install -r a.txt', { 'a.txt': '-r b.txt', 'b.txt': '.[test]' }],
    ['pip install -r a.txt', { 'a.txt': 'shop @ file:libs' }],
    ['pip install -r a.txt', { 'a.txt': '-r a.txt' }],
    ['pip install -e .', PLAIN],
    [EDITABLE, { ...PLAIN, 'setup.py': '' }],
    [EDITABLE, { 'pyproject.toml': 'build-backend = "maturin"' }],
    [EDITABLE, { 'pyproject.toml': 'dynamic = ["version"]' }],
    ['uv sync --no-editable', PLAIN],
    ['npm ci', scripts('prepare', 'husky && tsc')],
    ['yarn', scripts('postinstall', 'tsc')],
    ['npm ci', { 'binding.gyp': '' }],
    ['pnpm i', { 'package.json': '{"dependencies": {"a": "file:../a"}}' }],
    ['npm ci && npm run build', {}],
    ['virtualenv v; make', {}],
    ['virtualenv "$(make)"', {}],
    [`virtualenv "v && make"`, {}],
    ['cargo install --path .', {}],
    ['./install.sh', {}],
  ])('may depend on any source: %s with %j', async (script, files) => {
    expect(await inputsOf(script, files)).toBeNull();
  });
});
