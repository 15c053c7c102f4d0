import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ROW_PX, RowHeights } from './row-heights.ts';

/**
 * The maximum height of the list. Browsers position taller elements inexactly, and clip them from 17 million pixels.
 */
const HEIGHT_MAX_PX = 8_000_000;
/** The number of extra rows above and below the screen, because the browser scrolls before it fires `scroll`. */
const SPARE_ROWS = 20;
/** The longest move of the wheel or a key. A longer move is taken to come from the scroll bar. */
const STEP_MAX_PX = 3000;

interface VirtualRowsProps {
  readonly label: string;
  readonly count: number;
  /** The row to scroll to. Each new object causes a scroll, even if the row is the same. */
  readonly target: { readonly row: number } | null;
  readonly isWrapped: boolean;
  readonly staysAtEnd: boolean;
  /** Called when the user has scrolled up, or down to the end. */
  readonly onScroll: (where: 'up' | 'end') => void;
  readonly children: (rows: readonly number[]) => ComponentChildren;
}

/**
 * Draws only the rows on the screen. If all rows together are higher than an element can be, the scroll bar moves in
 * proportion, while the wheel and the keys still move by their usual distance.
 */
export function VirtualRows({
  label,
  count,
  target,
  isWrapped,
  staysAtEnd,
  onScroll,
  children,
}: VirtualRowsProps): VNode {
  const element = useRef<HTMLDivElement>(null);
  const allRows = useRef<HTMLDivElement>(null);
  const drawnRows = useRef<HTMLDivElement>(null);
  const [heights] = useState(() => new RowHeights());
  /** The row that stays in view while the rows around it are read and wrapped, until the user scrolls. */
  const pinned = useRef<number | 'end' | null>(null);
  /** `top` is the scroll offset within all rows, and `scrollTop` is the element's. They differ in a scaled list. */
  const [position, setPosition] = useState({ top: 0, scrollTop: 0 });
  const latest = useRef(position);
  const height = (): number => Math.min(heights.topOf(count), HEIGHT_MAX_PX);
  const isScaled = (): boolean => height() === HEIGHT_MAX_PX;
  const screenPx = (): number => element.current?.clientHeight ?? 0;
  const topMax = (): number => Math.max(0, heights.topOf(count) - screenPx());
  const scale = (): number => (isScaled() ? topMax() / (height() - screenPx()) : 1);

  const moveTo = (wanted: number): void => {
    if (element.current === null) return;
    const top = Math.max(0, Math.min(topMax(), wanted));
    element.current.scrollTop = top / scale();
    const { scrollTop } = element.current;
    setPosition((latest.current = { top: isScaled() ? top : scrollTop, scrollTop }));
  };
  const pin = (row: number | 'end'): void => {
    pinned.current = row;
    moveTo(row === 'end' ? Infinity : heights.topOf(row) - Math.floor(screenPx() / ROW_PX / 3) * ROW_PX);
  };
  const scrolled = (): void => {
    const scrollTop = element.current?.scrollTop ?? 0;
    const step = scrollTop - latest.current.scrollTop;
    if (step === 0) return;
    const isAtEnd = scrollTop >= height() - screenPx() - 1;
    const isStep = isScaled() && Math.abs(step) < STEP_MAX_PX && scrollTop > 0 && !isAtEnd;
    const top = Math.max(0, Math.min(topMax(), isStep ? latest.current.top + step : Math.round(scrollTop * scale())));
    setPosition((latest.current = { top, scrollTop }));
    pinned.current = isAtEnd ? 'end' : null;
    if (isAtEnd || step < 0) onScroll(isAtEnd ? 'end' : 'up');
  };
  /** Realigns the scroll bar with the rows, because in a scaled list the wheel and the keys move the bar too far. */
  const realign = (): void => {
    const { top, scrollTop } = latest.current;
    if (Math.abs(top / scale() - scrollTop) > 1) moveTo(top);
  };
  /** Handles Home and End. The browser would animate them through all rows, towards an end that may move. */
  const jump = (event: KeyboardEvent): void => {
    if (event.key !== 'Home' && event.key !== 'End') return;
    event.preventDefault();
    pin(event.key === 'End' ? 'end' : 0);
    onScroll(event.key === 'End' ? 'end' : 'up');
  };
  const first = Math.max(0, heights.rowAt(position.top) - SPARE_ROWS);
  /** Notes the heights of the drawn rows, without moving what the user is reading. */
  const measure = (): void => {
    const drawn = Array.from(drawnRows.current?.children ?? [], (row) =>
      isWrapped ? Math.max(ROW_PX, row.clientHeight) : ROW_PX,
    );
    if (heights.has(first, drawn)) return;
    // The browser may have scrolled without firing `scroll` yet, so the position is updated first.
    scrolled();
    const { top } = latest.current;
    const row = heights.rowAt(top);
    const hiddenPx = top - heights.topOf(row);
    if (isWrapped) heights.set(first, drawn);
    else heights.clear();
    allRows.current?.style.setProperty('height', `${height()}px`);
    const rowTop = heights.topOf(row);
    const wanted = rowTop + hiddenPx < heights.topOf(row + 1) ? rowTop + hiddenPx : rowTop;
    if (pinned.current !== null) pin(pinned.current);
    // The offset is unchanged, so we only redraw: `moveTo` would interrupt the browser's scroll animation.
    else if (wanted === top) setPosition({ ...latest.current });
    else moveTo(wanted);
  };

  useLayoutEffect(() => {
    if (pinned.current === 'end') pinned.current = null;
    if (staysAtEnd) pin('end');
    else realign();
  }, [count, staysAtEnd]);
  useLayoutEffect(() => {
    if (target !== null) pin(target.row);
  }, [target]);
  useLayoutEffect(() => {
    measure();
    addEventListener('resize', measure);
    return () => removeEventListener('resize', measure);
  });

  const length = Math.min(count - first, Math.ceil(innerHeight / ROW_PX) + 2 * SPARE_ROWS);
  return (
    <div
      ref={element}
      class={isWrapped ? 'log-rows log-wrapped' : 'log-rows'}
      role="region"
      aria-label={label}
      tabIndex={0}
      onScroll={scrolled}
      onScrollEnd={realign}
      onKeyDown={jump}
    >
      <div ref={allRows} style={{ height: `${height()}px` }}>
        <div ref={drawnRows} style={{ top: `${heights.topOf(first) - position.top + position.scrollTop}px` }}>
          {children(Array.from({ length }, (_, i) => first + i))}
        </div>
      </div>
    </div>
  );
}
