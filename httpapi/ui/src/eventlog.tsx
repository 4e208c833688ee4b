import { useEffect, useState } from "preact/hooks";
import { ApiError, words } from "./api";
import { eventFilter, eventQuery, eventTypes, fitsFilter, subjects, withSubject } from "./eventfilter";
import { EventTable } from "./events";
import { events, fresh } from "./live";
import { Empty, Failure, Loading, count } from "./parts";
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
  const log = useLog(eventQuery(filter));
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
            <a key={kind} href={address({ q: withSubject(typed, kind) })} aria-current={filter.kind === kind ? "true" : undefined}>
              {title}
            </a>
          ))}
        </nav>
      </div>
      {news > 0 && (
        <p class="more" role="status">
          <button type="button" onClick={log.again}>
            {count(news)} new
          </button>
        </p>
      )}
      {log.error && <Failure error={log.error} retry={log.again} />}
      {!log.shown ? (
        !log.error && <Loading />
      ) : log.shown.length === 0 ? (
        <Empty>{typed || types ? "No stored event matches this filter." : "Nothing has happened yet."}</Empty>
      ) : (
        <EventTable events={log.shown} />
      )}
      {log.shown && log.shown.length > 0 && (
        <p class="more">
          {log.more ? (
            <button type="button" disabled={log.busy} onClick={log.older}>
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

interface Log {
  shown: PlatformEvent[] | null;
  /** There are older ones. */
  more: boolean;
  busy: boolean;
  error: ApiError | null;
  again: () => void;
  older: () => void;
}

/** The events that a question selects, as far back as was asked for. */
function useLog(question: string): Log {
  const [read, setRead] = useState<{ question: string; shown: PlatformEvent[]; more: boolean } | null>(null);
  const [error, setError] = useState<ApiError | null>(null);
  const [busy, setBusy] = useState(false);
  const [attempt, setAttempt] = useState(0);

  const portionBefore = async (before: PlatformEvent[]): Promise<{ question: string; shown: PlatformEvent[]; more: boolean }> => {
    const oldest = before[before.length - 1];
    const part = await fresh<PlatformEvent[]>(`/api/v1/events?limit=${portion}${oldest ? "&before=" + oldest.sequence : ""}${question && "&" + question}`);
    const found = part.body.reverse();
    return { question, shown: [...before, ...found], more: found.length === portion };
  };

  useEffect(() => {
    let current = true;
    const timer = setTimeout(
      () =>
        portionBefore([]).then(
          (found) => {
            if (!current) return;
            setRead(found);
            setError(null);
          },
          (failure: unknown) => current && setError(words(failure)),
        ),
      read ? typingMillis : 0,
    );
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [question, attempt]);

  const older = async (): Promise<void> => {
    if (!read || read.question !== question) return;
    setBusy(true);
    try {
      const found = await portionBefore(read.shown);
      // Another question may have been answered meanwhile.
      setRead((now) => (now === read ? found : now));
      setError(null);
    } catch (failure) {
      setError(words(failure));
    }
    setBusy(false);
  };
  return { shown: read?.shown ?? null, more: read?.more ?? false, busy, error, again: () => setAttempt((n) => n + 1), older: () => void older() };
}
