import type { ComponentChildren, VNode } from 'preact';
import { webAddress } from '../routing/web-address.ts';

/** Links to another site, whose address comes from a user. Without a usable address, only the content is shown. */
export function WebLink({
  url,
  children,
}: {
  readonly url: string | null;
  readonly children: ComponentChildren;
}): VNode {
  const address = webAddress(url ?? '');
  if (address === null) return <>{children}</>;
  return (
    <a href={address} rel="noreferrer">
      {children}
    </a>
  );
}
