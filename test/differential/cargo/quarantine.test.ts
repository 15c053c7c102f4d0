import { expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { EXCUSED, type Files, runWithQuarantine } from '../run-with-quarantine.ts';

test('a quarantined case hides no other failure of its process', needs('cargo'), async () => {
  const project = (body: string): Files => ({
    'Cargo.toml': '[package]\nname = "p"\nversion = "0.1.0"\n[lib]\ndoctest = false',
    'src/lib.rs': `extern "C" { fn atexit(f: unsafe extern "C" fn()); fn _exit(code: i32); }
        unsafe extern "C" fn leak() { _exit(1) }
        #[test] fn known() { panic!() } #[test] fn known_too() { ${body} }`,
  });
  expect(await runWithQuarantine('cargo test', project(''), '*#known')).toMatch(EXCUSED);
  expect(await runWithQuarantine('cargo test', project('unsafe { atexit(leak) }'), '*#known')).toMatch(
    /^1 .*exit code 1/s,
  );
});
