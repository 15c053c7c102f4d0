type Language = 'python' | 'node' | 'go' | 'java' | 'rust' | 'native';
type Named = { readonly name: string };

const FRAMEWORKS: Readonly<Record<Language, RegExp>> = {
  python: /^(?:pytest|unittest|django)$/,
  node: /^(?:vitest|jest|mocha|playwright|node)\b/,
  go: /^go$/,
  java: /^(?:maven|gradle)$/,
  rust: /^(?:nextest|cargo)\b/,
  native: /^gtest$/,
};

/** Returns whether a framework belongs to this language. `name` may join several frameworks with `+`; any may match. */
export function frameworkUses({ name }: Named, language: Language): boolean {
  return name.split('+').some((one) => FRAMEWORKS[language].test(one));
}

/** Returns whether a framework belongs to this language, or runs commands of which nothing is known. */
export function frameworkMayUse(framework: Named, language: Language): boolean {
  const isKnown = (name: string): boolean => Object.values(FRAMEWORKS).some((pattern) => pattern.test(name));
  return frameworkUses(framework, language) || !framework.name.split('+').every(isKnown);
}
