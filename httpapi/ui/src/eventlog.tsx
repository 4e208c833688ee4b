import { useState } from "preact/hooks";
import { useDoing } from "./actions";
import { type EventFilter, eventFilter, eventQuery, eventTypes, fitsFilter, subjectIn, subjects, withSubject } from "./eventfilter";
import { EventTable } from "./events";
import { events, fresh } from "./live";
import { Empty, Failure, count } from "./parts";
import { Status, useCalm, useRead } from "./read";
import { href, replace, route } from "./route";
import { useStore } from "./store";
import type { PlatformEvent } from "./types";

/** The number of events in one request. */
const portion = 100;
const typingMillis = 250;

/** The events, newest first. New ones appear only on request, so that rows don't move. */
export function Events() {
  const query = useStore(route).query;
  const typed = query.get("q") ?? "";
  const types = query.get("type") ?? "";
  const filter = eventFilter(typed, types);
  const log = useLog(filter);
  const latest = useStore(events);
  const newest = log.shown?.[0]?.sequence ?? 0;
  const news = log.shown ? latest.filter((e) => e.sequence > newest && fitsFilter(e, filter)).length : 0;
  const address = (change: { q?: string; type?: string }): string => href(["events"], { q: typed, type: types, ...change });
  const toggled = (type: string): string =>
    eventTypes.filter((t) => (t === type ? !filter.types.includes(t) : filter.types.includes(t))).join(",");
  return (
    <>
      <h1>Events</h1>
      <div class="tools">
        <input
          type="search"
          class="filter"
          aria-label="Filter events"
          placeholder="Text, deployment:cart, cluster:edge-1, by:ana"
          value={typed}
          onInput={(e) => replace(address({ q: e.currentTarget.value }))}
        />
        <div class="choices titled" role="group" aria-label="Type">
          {eventTypes.map((t) => (
            <button type="button" key={t} aria-pressed={filter.types.includes(t)} onClick={() => replace(address({ type: toggled(t) }))}>
              {t}
            </button>
          ))}
        </div>
        <nav class="choices titled" aria-label="About">
          {([["", "All"], ...subjects] as const).map(([kind, title]) => (
            <a key={kind} href={address({ q: withSubject(typed, kind) })} aria-current={subjectIn(filter) === kind ? "true" : undefined}>
              {title}
            </a>
          ))}
        </nav>
      </div>
      {news > 0 && (
        <p class="more" role="status">
          <button type="button" onClick={log.reading.retry}>
            {count(news)} new
          </button>
        </p>
      )}
      <Status of={log.reading} />
      {!log.shown ? null : log.shown.length === 0 ? (
        <Empty>{typed || types ? "No stored event matches this filter." : "Nothing has happened yet."}</Empty>
      ) : (
        <EventTable events={log.shown} />
      )}
      {log.error && <Failure error={log.error} />}
      {log.shown && log.shown.length > 0 && (
        <p class="more">
          {log.more ? (
            <button type="button" onClick={log.older}>
              Older
            </button>
          ) : (
            <span class="soft">No older events{typed || types ? " that match" : ""} are kept.</span>
          )}
        </p>
      )}
    </>
  );
}

/** Some events, the newest first. before is the sequence number at which older ones go on, or 0 if there are none. */
interface Portion {
  shown: PlatformEvent[];
  before: number;
}

/** Reads on until a portion of events fits the filter. */
async function readPortion(filter: EventFilter, { shown, before }: Portion): Promise<Portion> {
  const [found, question] = [[...shown], eventQuery(filter)];
  do {
    const { body } = await fresh<PlatformEvent[]>(`/api/v1/events?limit=${portion}${before ? "&before=" + before : ""}${question && "&" + question}`);
    before = body.length === portion ? body[0]!.sequence : 0;
    found.push(...body.reverse().filter((e) => fitsFilter(e, filter)));
  } while (before && found.length < shown.length + portion);
  return { shown: found, before };
}

/** The events that a filter selects, as far back as was asked for. */
function useLog(filter: EventFilter) {
  const question = useCalm(JSON.stringify(filter), typingMillis);
  const reading = useRead(() => readPortion(filter, { shown: [], before: 0 }), [], [question]);
  const [longer, setLonger] = useState<{ from: Portion; all: Portion } | null>(null);
  const { busy, error, run } = useDoing();
  const from = reading.value;
  const all = longer?.from === from ? longer.all : from;
  const older = () => busy || void run(async () => setLonger({ from: from!, all: await readPortion(filter, all!) }));
  return { reading, shown: all?.shown, more: !!all?.before, error, older };
}
