/** The package has no types of its own. This is what `identity-provider.ts` uses of it. */
declare module 'oidc-provider' {
  import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';

  interface Model {
    save(): Promise<string>;
  }

  export default class Provider {
    constructor(issuer: string, configuration: object);
    callback(): RequestListener;
    interactionFinished(request: IncomingMessage, response: ServerResponse, result: object): Promise<void>;
    use(middleware: (context: { path: string; body: object }, next: () => Promise<void>) => Promise<void>): void;
    readonly Client: { find(id: string): Promise<object | undefined> };
    readonly Grant: new (about: {
      accountId: string;
      clientId: string;
    }) => Model & { addOIDCScope(scope: string): void };
    readonly DeviceCode: { findByUserCode(code: string): Promise<(Model & Record<string, unknown>) | undefined> };
  }
}
