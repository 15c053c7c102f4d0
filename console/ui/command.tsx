import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { quote } from '../../src/base/text.ts';

/** A longer command scrolls, so that it does not push the buttons of a dialog out of sight. */
const LONG_LENGTH = 400;
const PLAIN_WORD = /^[\w@%+=:,./-]+$/;

/** Returns `quorate` followed by these words, quoted for a shell. */
export function commandLine(words: readonly string[]): string {
  return ['quorate', ...words.map((word) => (PLAIN_WORD.test(word) ? word : quote(word)))].join(' ');
}

/** Shows text for a terminal, with a button that copies it. */
export function Command({ text }: { readonly text: string }): VNode {
  const code = useRef<HTMLElement>(null);
  const [copied, setCopied] = useState<string | null>(null);
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      setCopied(text);
    } catch {
      // Pages without HTTPS have no clipboard API, so the text is selected for the user to copy.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current);
    }
  };
  return (
    <div class="command">
      <code ref={code} {...(text.length > LONG_LENGTH && { class: 'long', tabIndex: 0 })}>
        {text}
      </code>
      <button type="button" class="quiet" onClick={() => void copy()}>
        {copied === text ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}
