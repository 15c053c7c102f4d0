/**
 * xterm.js writes style elements and style attributes, which the content security policy refuses, and has no option for
 * a nonce. Until the returned function is called, both go through the CSS object model, which the policy allows.
 */
export function redirectStyles(): () => void {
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
