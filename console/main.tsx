import { render } from 'preact';
import { followLinks } from './routing/location.ts';
import { App } from './shell/app.tsx';

followLinks();
render(<App />, document.body);
