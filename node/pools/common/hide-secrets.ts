import { MaskedTexts, SecretMask } from '../../platform/secret-mask.ts';

/** Masks secrets in what an engine says, which reaches logs and the owners of jobs. */
export function hideSecrets(text: string, secrets: readonly string[]): string {
  const mask = new SecretMask(new MaskedTexts(secrets));
  return Buffer.concat([mask.push(Buffer.from(text)), mask.end()]).toString();
}
