import { Component, type ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

export interface Column<T> {
  title: string;
  /** Its width and what becomes of it on narrow screens: a class of the style sheet. */
  kind: string;
  cell: (row: T) => ComponentChildren;
  /** Tells whether a row has anything to show here. If none has, the column is left out. */
  has?: (row: T) => unknown;
}

/** Longer tables have only those rows in the document that are seen, and some around them. */
const mostRows = 100;
const around = 10;

/**
 * A table of any length. All rows have the height --row of the style sheet, so what is above
 * and below is known without being drawn. A short one that wraps shows all of each text, and so does one that
 * wraps always, whose rows are then all drawn.
 */
export function Table<T>({ label, columns: all, rows, keyOf, wraps }: { label: string; columns: Column<T>[]; rows: T[]; keyOf: (row: T) => string; wraps?: boolean | "always" }) {
  const body = useRef<HTMLTableSectionElement>(null);
  const isWhole = wraps === "always" || rows.length <= mostRows;
  const [first, last, height] = useWindow(body, rows.length, isWhole);
  const used = all.map((c) => !c.has || rows.some(c.has));
  // Rows are drawn again when they get another array of columns.
  const columns = useMemo(() => all.filter((_, i) => used[i]), [all, used.join()]);
  return (
    <table aria-label={label} aria-rowcount={rows.length + 1} class={wraps && isWhole ? "tall" : undefined}>
      <thead>
        <tr>
          {columns.map((c) => (
            <th scope="col" class={c.kind} key={c.title}>
              {c.title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody ref={body} onKeyDown={step}>
        {first > 0 && <Gap rows={first} height={height} />}
        {rows.slice(first, last).map((row, i) => (
          <Row key={keyOf(row)} row={row} index={first + i + 2} columns={columns} />
        ))}
        {last < rows.length && <Gap rows={rows.length - last} height={height} />}
      </tbody>
    </table>
  );
}

interface Cells<T> {
  row: T;
  index: number;
  columns: Column<T>[];
}

/** A row is drawn again when it is another one; most stay as they are while others change. */
class Row<T> extends Component<Cells<T>> {
  override shouldComponentUpdate(next: Cells<T>): boolean {
    return next.row !== this.props.row || next.index !== this.props.index || next.columns !== this.props.columns;
  }

  render({ row, index, columns }: Cells<T>) {
    return (
      <tr aria-rowindex={index}>
        {columns.map((c) => (
          <td class={c.kind} key={c.title}>
            {c.cell(row)}
          </td>
        ))}
      </tr>
    );
  }
}

/** Stands for rows that are not drawn. One cell is enough: not all columns are there on narrow screens. */
function Gap({ rows, height }: { rows: number; height: number }) {
  return (
    <tr aria-hidden="true" class="gap" style={{ height: `${rows * height}px` }}>
      <td />
    </tr>
  );
}

/** The rows that are to be drawn: from the first to before the last, and their height. */
function useWindow(body: { current: HTMLTableSectionElement | null }, length: number, isWhole: boolean): [number, number, number] {
  const [shown, setShown] = useState({ first: 0, height: 32 });
  useLayoutEffect(() => {
    if (isWhole) return;
    let frame = 0;
    const look = (): void => {
      frame = 0;
      if (!body.current) return;
      const height = parseFloat(getComputedStyle(body.current).getPropertyValue("--row"));
      const above = -body.current.getBoundingClientRect().top / height;
      // In steps, so that not every pixel draws.
      const first = Math.max(0, Math.floor((above - around) / 5) * 5);
      setShown((now) => (now.first === first && now.height === height ? now : { first, height }));
    };
    const later = (): void => void (frame ||= requestAnimationFrame(look));
    later();
    addEventListener("scroll", later, { passive: true });
    addEventListener("resize", later);
    return () => {
      cancelAnimationFrame(frame);
      removeEventListener("scroll", later);
      removeEventListener("resize", later);
    };
  }, [isWhole]);
  if (isWhole) return [0, length, shown.height];
  const fit = Math.min(mostRows, Math.ceil(innerHeight / shown.height) + 2 * around + 5);
  const first = Math.min(shown.first, Math.max(0, length - fit));
  return [first, Math.min(length, first + fit), shown.height];
}

/** The arrows lead from a row's link to that of the next one. */
function step(event: KeyboardEvent): void {
  const down = event.key === "ArrowDown";
  if ((!down && event.key !== "ArrowUp") || event.ctrlKey || event.metaKey || event.altKey) return;
  const row = (event.target as Element).closest("tr");
  const next = (down ? row?.nextElementSibling : row?.previousElementSibling)?.querySelector("a");
  if (!next) return;
  event.preventDefault();
  next.focus();
}
