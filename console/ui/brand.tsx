import type { VNode } from 'preact';

/** Shows the product's name with its logo, in which two of three members form a quorum. */
export function Brand(): VNode {
  return (
    <span class="brand">
      <svg viewBox="0 0 20 20" aria-hidden="true">
        <circle cx="10" cy="5" r="3.25" />
        <circle cx="4.5" cy="14.5" r="3.25" />
        <circle cx="15.5" cy="14.5" r="3.25" fill="none" />
      </svg>
      Quorate
    </span>
  );
}
