import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, realpathSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** Copies programs of this machine into a folder, with the libraries that they need: a small system for an image. */
export function copyPrograms(programs: readonly string[], root: string): void {
  mkdirSync(join(root, 'bin'), { recursive: true });
  for (const program of programs) cpSync(realpathSync(program), join(root, 'bin', basename(program)));
  const libraries = execFileSync('ldd', programs, { encoding: 'utf8' }).matchAll(/(?<=\s)\/[^\s:]+(?= \()/g);
  for (const [library] of libraries) {
    // The copy has no cache of the loader, which then searches only its default folders.
    const path = /^(?:\/usr)?\/lib/.test(library) ? library : `/usr/lib/${basename(library)}`;
    mkdirSync(join(root, dirname(path)), { recursive: true });
    cpSync(realpathSync(library), join(root, path));
  }
}

/** The programs of the toolchain that Bazel calls. The linker is gold where that is installed. */
const COMPILER = ['gcc', 'ar', 'as', 'ld', 'ld.gold']
  .map((name) => `/usr/bin/${name}`)
  .filter((path) => existsSync(path));

/** Copies the compiler of this machine into an empty folder, with what programs in C++ need that only use `<cstdio>`. */
export function copyCompiler(root: string): void {
  for (const name of ['bin', 'lib', 'lib64']) {
    mkdirSync(join(root, 'usr', name), { recursive: true });
    symlinkSync(`usr/${name}`, join(root, name));
  }
  mkdirSync(join(root, 'tmp'));
  const source = join(root, 'tmp/small.cc');
  const program = join(root, 'tmp/small');
  writeFileSync(source, '#include <cstdio>\nint main() { std::puts(""); }\n');
  const gcc = (...args: string[]) => execFileSync('/usr/bin/gcc', args, { encoding: 'utf8' }).trim();
  const headers = gcc('-M', '-O2', '-D_FORTIFY_SOURCE=1', source).match(/\/[^\s:]+/g) ?? [];
  const linked = gcc('-Wl,--trace,--no-as-needed', '-o', program, source, '-lstdc++', '-lm').split('\n');
  const parts = ['cc1plus', 'collect2'].map((name) => gcc(`-print-prog-name=${name}`));
  parts.push(gcc('-print-file-name=liblto_plugin.so'));
  copyPrograms([...COMPILER, ...parts, program], root);
  for (const path of parts) {
    mkdirSync(join(root, dirname(path)), { recursive: true });
    renameSync(join(root, 'bin', basename(path)), join(root, path));
  }
  for (const path of [...headers, ...linked].filter((used) => /^\/(usr|lib)/.test(used))) {
    mkdirSync(join(root, dirname(path)), { recursive: true });
    cpSync(realpathSync(path), join(root, path));
  }
}
