/**
 * The style sheet of the report page. A class that is named after a verdict, a result or the end of a batch sets
 * `--tone`.
 */
export const STYLE = `
:root {
  color-scheme: light dark;
  --page: light-dark(#f5f6f8, #101318);
  --card: light-dark(#fff, #191d24);
  --text: light-dark(#1b212b, #e4e8ee);
  --muted: light-dark(#586272, #9da8b8);
  --line: light-dark(#dfe3e9, #2d343f);
  --link: light-dark(#1f5ac4, #85b4ff);
  --tone: var(--muted);
  --label: 9rem;
}
.passed, .green { --tone: light-dark(#14713f, #5ccb8c) }
.failed, .red { --tone: light-dark(#bb2230, #ff8a8f) }
.flaky, .notice, .timedOut, .interrupted, .incomplete { --tone: light-dark(#8d5600, #edb74e) }
.quarantined, .lost { --tone: light-dark(#7040bd, #c0a0fa) }
.notRun { --tone: var(--link) }
.skipped, .stopped { --tone: var(--muted) }

* { box-sizing: border-box }
body { max-width: 72rem; margin: auto; padding: 2.5rem 1rem; background: var(--page); color: var(--text) }
body { font: .875rem/1.5 system-ui, sans-serif; font-variant-numeric: tabular-nums; overflow-wrap: anywhere }
h1 { margin: 0; font-size: 1.75rem; letter-spacing: -.02em }
h2 { margin: 2.25rem 0 .625rem; font-size: 1.125rem }
h3 { margin: 0; padding-right: .5rem; font-size: inherit; font-weight: 500 }
p, small, dt, th, output { color: var(--muted) }
a { color: var(--link); text-decoration-color: var(--line); text-underline-offset: .2em }
code, pre { color: var(--text); font: .8125rem/1.55 ui-monospace, Menlo, Consolas, monospace }
:focus-visible { outline: 2px solid var(--link); outline-offset: -2px }
.card, dl > div { border: 1px solid var(--line); border-radius: .625rem; background: var(--card); overflow: clip }
.card > p { margin: .875rem 1rem }
.badge { padding: .15em .6em; border-radius: .4em; font-size: .75rem; font-weight: 600; white-space: nowrap }
.badge { background: color-mix(in srgb, var(--tone) 12%, transparent); color: var(--tone) }
h1 .badge { margin-right: .25em; background: var(--tone); color: var(--card); font-size: .85em }

i { background: var(--tone); forced-color-adjust: none; print-color-adjust: exact }
i.passed { background: light-dark(#79c79b, #35865b) }
.shares { display: flex; gap: 2px; height: .5rem; margin-top: 1.25rem }
.shares i { min-width: 4px; border-radius: 2px }
dl { display: grid; grid-template-columns: repeat(6, 1fr); gap: .625rem }
dl > div { padding: .625rem .75rem }
dd { margin: 0; color: var(--tone); font-size: 1.5rem; font-weight: 600 }

details { box-shadow: inset 3px 0 var(--tone) }
details + details, td { border-top: 1px solid var(--line) }
details > div { padding: 0 1rem .25rem 2rem; scroll-margin-top: 6rem }
details p { margin: .5rem 0 }
summary { margin-left: 2rem; padding: .625rem 1rem .625rem 0; list-style-position: outside; cursor: pointer }
summary b { font-weight: 600 }
summary small { float: right; margin-left: 1rem; font-size: .8125rem }
summary span { display: block; overflow: hidden; color: var(--muted); text-overflow: ellipsis; white-space: nowrap }
pre { max-height: 44rem; margin: 0 0 .75rem; padding: .75rem; overflow: auto; border-radius: .375rem }
pre, .lane { background: var(--page) }
.green, .red { display: inline-block; min-width: 100%; color: var(--tone) }
.green, .red { background: color-mix(in srgb, var(--tone) 9%, transparent) }
mark { border-radius: 2px; background: color-mix(in srgb, var(--tone) 22%, transparent); color: var(--text) }
.cause { font-weight: 700 }
.frame { color: var(--muted) }
.selector { padding: .15em .4em; border-radius: .25rem; background: var(--page); white-space: pre-wrap; user-select: all }
.card > .notice { margin: 0; padding: .625rem 1rem; box-shadow: inset 3px 0 var(--tone); color: var(--text) }
.folded { margin-bottom: .5rem; box-shadow: none }
.folded summary { margin-left: 1rem; padding: 0; color: var(--muted) }
.folded > :not(summary) { margin-left: 1rem }

.comparison, .gallery { display: grid; gap: .75rem; margin-bottom: .75rem }
.comparison { grid-auto-flow: column; grid-auto-columns: minmax(0, 1fr) }
.gallery { grid-template-columns: repeat(3, minmax(0, 1fr)) }
figure { margin: 0 }
img, video { display: block; max-width: 100%; max-height: 26rem; margin-top: .25rem; border: 1px solid var(--line) }
img { background: repeating-conic-gradient(#fff 0 25%, #e8e8e8 0 50%) 0 0 / 1rem 1rem }
.files { display: flex; flex-wrap: wrap; gap: .375rem; margin: 0 0 .75rem; padding: 0; list-style: none }
.files a { display: block; padding: .15rem .6rem; border: 1px solid var(--line); border-radius: .375rem }

.machine { display: grid; grid-template-columns: var(--label) 1fr; align-items: center; margin: .625rem 1rem }
.lane { position: relative; height: 1rem; margin: 2px 0 }
.lane i { position: absolute; height: 100%; min-width: 2px; border-right: 1px solid var(--card); border-radius: 2px }
.lane i:hover { filter: brightness(1.15) }
.axis { display: flex; margin: 0 1rem 0 calc(var(--label) + 1rem); color: var(--muted); font-size: .75rem }
.axis span { flex: 2; text-align: center; white-space: nowrap }
.axis :first-child { flex: 1; text-align: left }
.axis :last-child { flex: 1; text-align: right }
.legend { display: flex; flex-wrap: wrap; gap: 0 1.25rem }
.legend i { display: inline-block; width: .7em; height: .7em; margin-right: .4em; border-radius: 2px }

table { width: 100%; border-collapse: collapse }
th, td { padding: .4rem 1rem; text-align: left }
th { font-size: .75rem; font-weight: 500 }
tr > :first-child { width: 100% }
tr > :not(:first-child) { padding-left: 0; white-space: nowrap }
tr > :last-child { text-align: right }
meter { width: 16vw; max-width: 14rem; filter: grayscale(1); opacity: .6 }
section:last-child { min-height: 90vh }
search { display: flex; flex-wrap: wrap; align-items: center; gap: .625rem; padding: 1rem 1rem .5rem }
input, select, button { padding: .4rem .75rem; border: 1px solid var(--muted); border-radius: .375rem }
input, select, button { background: var(--card); color: inherit; font: inherit }
input { flex: 1 1 14rem }
output { min-width: 7rem; text-align: right }
button { margin: .75rem 1rem; cursor: pointer }

@media (width < 46rem) {
  :root { --label: 0rem }
  dl { grid-template-columns: repeat(3, 1fr) }
  dt { font-size: .75rem }
  .machine { display: block }
  .comparison, .gallery { grid-auto-flow: row; grid-template-columns: minmax(0, 1fr) }
  details > div { padding-left: 1rem }
  summary small { display: block; float: none; margin: 0 }
}
`;
