import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

/** As in style.css. */
const ROW_PX = 24;
/** Browsers cut elements off at 17 million pixels or more, and place them inexactly above this height. */
const HEIGHT_MAX_PX = 8_000_000;
/** Drawn above and below the screen, because the browser scrolls before it reports that. */
const SPARE_ROWS = 20;
/** A longer move comes from the scroll bar. */
const STEP_MAX_PX = 3000;

interface VirtualRowsProps {
  readonly label: string;
  readonly count: number;
  /** Each new object moves its row into view. */
  readonly target: { readonly row: number } | null;
  readonly staysAtEnd: boolean;
  /** The user has scrolled up, or down to the end. */
  readonly onScroll: (where: 'up' | 'end') => void;
  readonly children: (rows: readonly number[]) => ComponentChildren;
}

/**
 * Draws only the rows on the screen. If all rows together are higher than an element can be, the scroll bar moves in
 * proportion, while the wheel and the keys still move by their usual distance.
 */
export function VirtualRows({ label, count, target, staysAtEnd, onScroll, children }: VirtualRowsProps): VNode {
  const element = useRef<HTMLDivElement>(null);
  /** `top` is the distance from the first row, and `scrollTop` that of the element. */
  const [place, setPlace] = useState({ top: 0, scrollTop: 0 });
  const latest = useRef(place);
  const height = Math.min(count * ROW_PX, HEIGHT_MAX_PX);
  const isScaled = height === HEIGHT_MAX_PX;
  const screenPx = (): number => element.current?.clientHeight ?? 0;
  const topMax = (): number => Math.max(0, count * ROW_PX - screenPx());
  const scale = (): number => (isScaled ? topMax() / (height - screenPx()) : 1);

  const moveTo = (wanted: number): void => {
    if (element.current === null) return;
    const top = Math.max(0, Math.min(topMax(), wanted));
    element.current.scrollTop = top / scale();
    const { scrollTop } = element.current;
    setPlace((latest.current = { top: isScaled ? top : scrollTop, scrollTop }));
  };
  const scrolled = (): void => {
    const scrollTop = element.current?.scrollTop ?? 0;
    const step = scrollTop - latest.current.scrollTop;
    if (step === 0) return;
    const isAtEnd = scrollTop >= height - screenPx() - 1;
    const isStep = isScaled && Math.abs(step) < STEP_MAX_PX && scrollTop > 0 && !isAtEnd;
    const top = Math.max(0, Math.min(topMax(), isStep ? latest.current.top + step : Math.round(scrollTop * scale())));
    setPlace((latest.current = { top, scrollTop }));
    if (isAtEnd || step < 0) onScroll(isAtEnd ? 'end' : 'up');
  };
  /** After steps, the scroll bar is ahead of the rows. */
  const realign = (): void => {
    const { top, scrollTop } = latest.current;
    if (Math.abs(top / scale() - scrollTop) > 1) moveTo(top);
  };
  /** The browser would animate these through all rows, towards an end that may move. */
  const jump = (event: KeyboardEvent): void => {
    if (event.key !== 'Home' && event.key !== 'End') return;
    event.preventDefault();
    moveTo(event.key === 'End' ? Infinity : 0);
    onScroll(event.key === 'End' ? 'end' : 'up');
  };

  useLayoutEffect(() => {
    if (staysAtEnd) moveTo(Infinity);
    else realign();
  }, [count, staysAtEnd]);
  useLayoutEffect(() => {
    if (target !== null) moveTo((target.row - Math.floor(screenPx() / ROW_PX / 3)) * ROW_PX);
  }, [target]);

  const first = Math.max(0, Math.floor(place.top / ROW_PX) - SPARE_ROWS);
  const length = Math.min(count - first, Math.ceil(innerHeight / ROW_PX) + 2 * SPARE_ROWS);
  return (
    <div
      ref={element}
      class="log-rows"
      role="region"
      aria-label={label}
      tabIndex={0}
      onScroll={scrolled}
      onScrollEnd={realign}
      onKeyDown={jump}
    >
      <div style={{ height: `${height}px` }}>
        <div style={{ top: `${first * ROW_PX - place.top + place.scrollTop}px` }}>
          {children(Array.from({ length }, (_, i) => first + i))}
        </div>
      </div>
    </div>
  );
}
