/** The module that `scripts/bundle-manual.ts` generates. */
declare module 'virtual:manual' {
  export const MANUAL: import('./contents.ts').BundledManual;
}
