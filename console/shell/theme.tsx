import type { VNode } from 'preact';

const THEME = 'quorate.theme';

export function applyTheme(): void {
  document.documentElement.dataset['theme'] = localStorage.getItem(THEME) ?? 'system';
}

export function ThemeChoice(): VNode {
  const choose = (theme: string): void => {
    localStorage.setItem(THEME, theme);
    applyTheme();
  };
  return (
    <select
      aria-label="Theme"
      value={localStorage.getItem(THEME) ?? 'system'}
      onChange={({ currentTarget }) => choose(currentTarget.value)}
    >
      <option value="system">System theme</option>
      <option value="light">Light theme</option>
      <option value="dark">Dark theme</option>
    </select>
  );
}
