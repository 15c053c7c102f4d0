import { execFileSync } from 'node:child_process';

const { env } = process;

/** The engine for the agent of `with-nomad`. */
export const AGENT = {
  address: env['NOMAD_ADDR'],
  caFile: env['NOMAD_CACERT'],
  certFile: env['NOMAD_CLIENT_CERT'],
  keyFile: env['NOMAD_CLIENT_KEY'],
  tokenFile: env['TEST_NOMAD_TOKEN_FILE'],
};

/** Runs Nomad's command line as its administrator, in the namespace of the tests. */
export function nomad(args: readonly string[], input = ''): string {
  return execFileSync('nomad', args, { input, encoding: 'utf8', env: { ...env, NOMAD_NAMESPACE: 'ci' } });
}

export function jobsInNomad(): readonly { readonly ID: string; readonly ParentID: string; readonly Status: string }[] {
  return JSON.parse(nomad(['operator', 'api', '-X', 'GET', '/v1/jobs?namespace=ci'])) as ReturnType<typeof jobsInNomad>;
}
