import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import type { DebugRequest } from '../../src/api/endpoints/exec.ts';
import type { ExecEnd, ExecOptions, ExecSession } from '../../src/client/streams/exec-in-job.ts';
import { onceStarted } from '../../src/client/streams/once-started.ts';
import { untilRunning } from '../../src/client/until-running.ts';
import { client } from '../api/client.ts';

/** The same command that `quorate shell` runs. */
const SHELL_COMMAND = ['sh', '-c', 'if command -v bash >/dev/null; then exec bash; else exec sh; fi'];
/** The contrast ratio that level AA of WCAG requires. */
const CONTRAST_MIN = 4.5;

/** Runs a shell in a job and shows it in an element. The screen stays after its end, until the signal aborts. */
export async function runShell(job: string, element: HTMLElement, signal: AbortSignal): Promise<ExecEnd> {
  signal.throwIfAborted();
  return await runIn(job, { command: SHELL_COMMAND }, openTerminal(element, signal), signal);
}

/** Runs a copy of a final job like `quorate debug`, and shows it in an element. The copy ends with the signal. */
export async function debugJob(
  id: string,
  shell: DebugRequest['shell'],
  element: HTMLElement,
  signal: AbortSignal,
): Promise<ExecEnd> {
  signal.throwIfAborted();
  const terminal = openTerminal(element, signal);
  const { job, command } = await client.jobs.debug(id, { shell });
  try {
    terminal.writeln(`quorate: job ${job.id} is a copy of this one`);
    const started = await untilRunning(client, job.id, signal);
    if (started.state !== 'running') throw new Error(`The copy has not started: ${started.reason ?? started.state}`);
    return await onceStarted(() => runIn(job.id, { command, role: 'job', resume: false }, terminal, signal));
  } catch (error) {
    // Cancelling is only a clean-up, so its failure must not replace the error.
    await client.jobs.cancel(job.id).catch(() => undefined);
    throw error;
  }
}

async function runIn(
  job: string,
  what: Pick<ExecOptions, 'command' | 'role' | 'resume'>,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<ExecEnd> {
  const size = (): { columns: number; rows: number } => ({ columns: terminal.cols, rows: terminal.rows });
  const session = await client.jobs.exec(job, {
    ...what,
    terminal: { ...size(), type: 'xterm-256color' },
    signal,
  });
  terminal.onResize(() => session.resize(size()));
  terminal.onData((text) => void session.write(new TextEncoder().encode(text)));
  terminal.onBinary((text) => void session.write(Uint8Array.from(text, (byte) => byte.charCodeAt(0))));
  session.resize(size());
  terminal.focus();
  return await showOutput(session, terminal);
}

function openTerminal(element: HTMLElement, signal: AbortSignal): Terminal {
  const restoreStyles = redirectStyles();
  const { color, backgroundColor, fontFamily, fontSize } = getComputedStyle(element);
  const terminal = new Terminal({
    fontFamily,
    fontSize: Number.parseFloat(fontSize),
    lineHeight: 1.2,
    minimumContrastRatio: CONTRAST_MIN,
    theme: { foreground: color, cursor: color, background: backgroundColor, cursorAccent: backgroundColor },
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  // Tab goes to the shell, so Shift+Tab is left to the browser to let keyboard users leave the terminal.
  terminal.attachCustomKeyEventHandler(({ key, shiftKey }) => !(key === 'Tab' && shiftKey));
  terminal.open(element);
  fit.fit();
  const sizes = new ResizeObserver(() => fit.fit());
  sizes.observe(element);
  signal.addEventListener('abort', () => {
    sizes.disconnect();
    terminal.dispose();
    restoreStyles();
  });
  return terminal;
}

/**
 * Writes the output of a session to the terminal. Waits for the terminal after each piece, so that a fast command is
 * slowed down instead of filling the memory.
 */
async function showOutput({ output }: ExecSession, terminal: Terminal): Promise<ExecEnd> {
  for (;;) {
    const next = await output.next();
    if (next.done === true) return next.value;
    await new Promise<void>((resolve) => terminal.write(next.value.data, resolve));
  }
}

/**
 * xterm.js writes style elements and style attributes, which the content security policy refuses, and has no option for
 * a nonce. Until the returned function is called, both go through the CSS object model, which the policy allows.
 */
function redirectStyles(): () => void {
  const create = document.createElement.bind(document);
  const sheets = new Set<CSSStyleSheet>();

  const createSheet = (): HTMLElement => {
    const sheet = new CSSStyleSheet();
    sheets.add(sheet);
    document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
    return Object.defineProperty(create('template'), 'textContent', {
      set(css: string) {
        sheet.replaceSync(css);
      },
    });
  };
  document.createElement = (name: string): HTMLElement => {
    if (name === 'style') return createSheet();
    return name === 'span' ? Object.assign(create(name), { setAttribute }) : create(name);
  };
  return () => {
    Reflect.deleteProperty(document, 'createElement');
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => !sheets.has(sheet));
  };
}

function setAttribute(this: HTMLElement, name: string, value: string): void {
  if (name === 'style') this.style.cssText = value;
  else Element.prototype.setAttribute.call(this, name, value);
}
