export function source(name: string, imports: string, body: string): string {
  return `package ${name}\nimport (${imports.replaceAll(/\S+/g, '"$&";')})\n${body}\n`;
}

const FILES = source(
  'files',
  'flag os path/filepath runtime testing time',
  `func TestCaller(t *testing.T) {
  _, file, _, _ := runtime.Caller(0)
  here, _ := os.Getwd()
  if filepath.Dir(file) != here { t.Error(file, here) }
  os.WriteFile("written", nil, 0o600)
  if _, err := os.Stat(filepath.Join(filepath.Dir(file), "written")); err != nil { t.Error(err) }
  os.Remove("written")
  seen := 0
  filepath.Walk(filepath.Dir(filepath.Dir(file)), func(string, os.FileInfo, error) error { seen++; return nil })
  if seen < 3 { t.Error(seen) }
}
func TestMissingGolden(t *testing.T) {
  if _, err := os.Stat("golden"); err != nil { os.WriteFile("golden", nil, 0o600); t.Error("written") }
}
func TestFlags(t *testing.T) { if !testing.Short() || flag.Lookup("test.timeout").Value.String() != "7m0s" { t.Fail() } }
func TestTogether(t *testing.T) {
  meet := make(chan bool)
  for _, name := range []string{"a", "b"} {
    t.Run(name, func(t *testing.T) {
      t.Parallel()
      select { case meet <- true: case <-meet: case <-time.After(time.Minute): t.Error("alone") }
    })
  }
}`,
);
export const MODULE = { 'go.mod': 'module m\ngo 1.20\n', 'files/a_test.go': FILES };

function read(_folder: string, output: string): readonly string[] {
  const statuses: Readonly<Record<string, string>> = { PASS: 'passed', FAIL: 'failed', SKIP: 'skipped' };
  const lines = output.replaceAll(/^FAIL\s(\S+) \[build failed\]/gm, '--- FAIL: $1');
  return Array.from(lines.matchAll(/--- (\w+): (\S+)/g), ([, status = '', name]) => `${name} ${statuses[status]}`);
}

export const COMMON = { env: { GOFLAGS: '-short', GOMAXPROCS: '2' }, reference: { args: ['-v'], read } };
