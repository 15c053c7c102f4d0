import { expect, it } from 'vitest';
import { createRedact } from '../../../node/doctor/redact.ts';

const SECRET = 'Zm9yLXRoZS10ZXN0cy1vbmx5';
const redact = createRedact([]);

it.each([
  ...['qt_', 'qj1_', 'qjob_', 'qw_', 'qm_', 'qkey_', 'qlent_', 'glrt-', 'glpat-', 'glcbt-'].map(
    (start) => start + SECRET,
  ),
  `eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJqIn0.${SECRET}`,
  `Authorization: Basic ${SECRET}`,
  `https://user:${SECRET}@host.test/path`,
  `https://user:a@${SECRET}@host.test/path`,
  `https://host.test/file?X-Amz-Signature=${SECRET}`,
  `--password=${SECRET}`,
  `-----BEGIN EC PRIVATE KEY-----\n${SECRET}\n-----END EC PRIVATE KEY-----`,
  JSON.stringify({ accessToken: SECRET }),
  JSON.stringify({ password: `a"${SECRET}` }),
  JSON.stringify({ message: JSON.stringify({ password: SECRET }) }),
])('removes the secret of %s', (text) => {
  expect(JSON.stringify(redact({ lines: [`it said ${text}`], [text]: new Error(text) }))).not.toContain(SECRET);
});

it('removes the value of a field whose name suggests a secret', () => {
  expect(redact({ labels: { apiKey: 'x', os: 'linux' } })).toEqual({ labels: { apiKey: '***', os: 'linux' } });
});

it('keeps ids, addresses and messages', () => {
  const text = 'the token has expired at https://host.test:8750/v1 for 12D3KooWAbcdefghijklmnop (tokenExpired)';
  expect(redact([text, 1, null])).toEqual([text, 1, null]);
});
