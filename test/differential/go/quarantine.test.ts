import { expect, test } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { EXCUSED, FAILED_OUTSIDE, type Files, runWithQuarantine } from '../run-with-quarantine.ts';

test(
  'a quarantined case hides no other failure, and only the name of a package excuses its build',
  needs('go'),
  async () => {
    const project = (rest: string): Files => ({
      'go.mod': 'module m',
      'a/a_test.go': `package a\nimport ("os"; "testing")\nfunc TestA(t *testing.T) { t.Fatal(os.Args) }\n${rest}`,
    });
    const leak = project('func TestB(t *testing.T) {}\nfunc TestMain(m *testing.M) { m.Run(); os.Exit(1) }');
    expect(await runWithQuarantine('go test ./...', leak, 'm/a.TestA')).toMatch(FAILED_OUTSIDE);
    const nested = project(`var bad bool
      func TestB(t *testing.T) { t.Run("x", func(t *testing.T) { t.Fail() }); t.Run("y", func(*testing.T) { bad = true }) }
      func TestMain(m *testing.M) { m.Run(); if bad { os.Exit(1) } }`);
    expect(await runWithQuarantine('go test ./...', nested, 'm/a.TestA\nm/a#TestB/x')).toMatch(FAILED_OUTSIDE);
    const parent = project('func TestB(t *testing.T) { t.Run("x", func(t *testing.T) { t.Fail() }); t.Fail() }');
    expect(await runWithQuarantine('go test ./...', parent, 'm/a.TestA\nm/a#TestB/x')).toMatch(/^1 /);
    expect(await runWithQuarantine('go test ./...', project(''), 'm/a.TestA')).toMatch(EXCUSED);
    expect(await runWithQuarantine('go test ./...', project('var x int = ""'), 'm/a.TestA')).toMatch(/^1 /);
    expect(await runWithQuarantine('go test -p 1 ./...', { ...project(''), 'a/b.go': 'pack a' }, 'm/a')).toMatch(
      EXCUSED,
    );
  },
);
