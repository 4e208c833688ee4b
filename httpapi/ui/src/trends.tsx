import { useState } from "preact/hooks";
import { events, fresh } from "./live";
import { Empty, clock, count, counted } from "./parts";
import { Status, useRead } from "./read";
import { useNow, useStore } from "./store";
import type { PlatformEvent, TrendMinute, Trends } from "./types";

interface Figure {
  title: string;
  of: (m: TrendMinute) => number | undefined;
  unit: string;
  /** It is a sum, and so too low if a node is missing. */
  summed: boolean;
}

const figures: Figure[] = [
  { title: "Units running", of: (m) => m.units_running, unit: "", summed: false },
  { title: "Changes a second", of: (m) => m.changes_per_second, unit: "", summed: true },
  { title: "Control plane API latency (p99)", of: (m) => m.latency_ms, unit: " ms", summed: true },
  { title: "CRM calls a second", of: (m) => m.crm_calls_per_second, unit: "", summed: true },
];

const minuteOf = (m: TrendMinute): string => clock(m.at).slice(0, 5);
const brief = (n: number): string => count(n >= 100 ? Math.round(n) : Number(n.toPrecision(2)));

/** Cuts off the empty minutes at both ends, so that the first minutes of a new node fill the width. */
function withFigures(minutes: TrendMinute[]): TrendMinute[] {
  const known = minutes.map((m) => !!m.edits || figures.some((f) => f.of(m) !== undefined));
  // Only the current minute is cut from the end; a longer gap there is news.
  return known.includes(true) ? minutes.slice(known.indexOf(true), known.at(-1) ? undefined : -1) : [];
}

/** The figures of the last hour, as small lines. The pointer picks a minute in all of them. */
export function LastHour() {
  const reading = useRead(async () => (await fresh<Trends>("/api/v1/trends")).body, [], [useNow(10)]);
  const { value } = reading;
  const news = useStore(events);
  const [pointed, setPointed] = useState(-1);
  const minutes = withFigures(value?.minutes ?? []);
  const edited = pointed < 0 ? minutes.filter((m) => m.edits).at(-1) : minutes[pointed];
  return (
    <section>
      <h2>The last hour</h2>
      {reading.error && <Status of={reading} />}
      {value && minutes.length === 0 ? (
        <Empty>There are no figures yet. The first ones come within a minute.</Empty>
      ) : (
        <div class="trends">
          {figures.map((figure) => (
            <Line key={figure.title} figure={figure} minutes={minutes} pointed={pointed} point={setPointed} />
          ))}
        </div>
      )}
      <p class="readout soft">
        {edited && (edited.edits ? `▲ marks when users changed something. At ${minuteOf(edited)} they made ${editsText(edited, news)}. ` : `${minuteOf(edited)}. `)}
        {minutes.some((m) => m.partial) && "A dotted line means that some nodes have no figures for that time. "}
        {value?.missing && `The figures leave out ${value.missing.join(", ")}, which did not answer. `}
        {value?.only && `Only ${value.only} is counted: nodes that share an etcd can't ask each other. `}
      </p>
    </section>
  );
}

/** 3 changes; Ana changed cart. */
function editsText(m: TrendMinute, news: PlatformEvent[]): string {
  const begin = Date.parse(m.at);
  const event = news.find((e) => e.by && Date.parse(e.at) >= begin && Date.parse(e.at) < begin + 60_000);
  return counted(m.edits ?? 0, "change") + (event ? `; ${event.by_name || event.by} changed ${event.name}` : "");
}

// The drawing has one unit of width for each minute, and is stretched to fit.
const height = 40;

function Line({ figure, minutes, pointed, point }: { figure: Figure; minutes: TrendMinute[]; pointed: number; point: (minute: number) => void }) {
  const values = minutes.map(figure.of);
  const known = values.filter((v) => v !== undefined);
  const highest = Math.max(0, ...known);
  // The current minute may have no sample yet.
  const shown = pointed < 0 ? (values.at(-1) ?? values.at(-2)) : values[pointed];
  const text = (n: number | undefined): string => (n === undefined ? "–" : brief(n) + figure.unit);
  const y = (i: number): string => (height - 2 - ((height - 4) * values[i]!) / (highest || 1)).toFixed(1);
  const width = Math.max(1, minutes.length);
  const paths = { whole: "", partial: "", ground: "" };
  values.forEach((v, i) => {
    if (v === undefined) return;
    const from = values[i - 1] === undefined ? i : i - 1;
    const kind = figure.summed && (minutes[i]!.partial || minutes[from]!.partial) ? "partial" : "whole";
    // Without a neighbour, the line runs level to the edge of its minute.
    const left = from === i ? i : from + 0.5;
    const line = `${left} ${y(from)}L${i + 0.5} ${y(i)}${values[i + 1] === undefined ? "h.5" : ""}`;
    paths[kind] += "M" + line;
    paths.ground += `M${line}V${height}H${left}Z`;
  });
  const summary = known.length === 0 ? "no figures" : `lowest ${text(Math.min(...known))}, highest ${text(highest)}, no figures for ${counted(values.length - known.length, "minute")}`;
  const move = (event: PointerEvent): void => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    point(Math.min(minutes.length - 1, Math.floor(((event.clientX - box.left) / box.width) * width)));
  };
  return (
    <div class="card">
      <div class="soft">{figure.title}</div>
      <div>
        <strong>{text(shown)}</strong> {known.length > 0 && <small class="soft">highest {text(highest)}</small>}
      </div>
      <div class="plot" role="img" aria-label={`${figure.title} in the last hour: ${summary}`} onPointerMove={move} onPointerLeave={() => point(-1)}>
        <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none">
          {Object.entries(paths).map(([kind, d]) => (
            <path key={kind} class={kind} d={d} />
          ))}
          {pointed >= 0 && <path class="cursor" d={`M${pointed + 0.5} 0V${height}`} />}
        </svg>
        {minutes.map((m, i) => !!m.edits && <i key={m.at} style={{ left: `${((i + 0.5) / width) * 100}%` }} />)}
      </div>
      <small class="axis soft" aria-hidden="true">
        <span>{minutes[0] && minuteOf(minutes[0])}</span>
        <span>now</span>
      </small>
    </div>
  );
}
