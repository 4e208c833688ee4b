import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ApiError, words } from "./api";
import { href } from "./route";
import { useNow } from "./store";
import type { ChangedBy, State, Summary, Unit } from "./types";

/** A state has a sign, a word and a colour. design.css has a class for each tone. */
export type Tone = "good" | "busy" | "calm" | "warn" | "bad";

type SignName = "check" | "moving" | "warning" | "cross" | "question" | "pause" | "info";

const drawings: Record<SignName, string> = {
  check: "M3.5 8.5 6.5 11.5 12.5 4.5",
  moving: "M13 8a5 5 0 1 1-1.6-3.7M13 2.2v2.9h-2.9",
  warning: "M8 2.6 14 13H2ZM8 6.6v3M8 11.2v.1",
  cross: "M4 4l8 8M12 4l-8 8",
  question: "M5.6 5.9A2.4 2.4 0 1 1 8.9 8.1C8.2 8.5 8 8.9 8 9.8M8 12.4v.1",
  info: "M8 7.5V12M8 4.4v.1",
  pause: "M6 4.5v7M10 4.5v7",
};

export interface Look {
  word: string;
  sign: SignName;
  tone: Tone;
}

export const stateLooks: Record<State, Look> = {
  running: { word: "Running", sign: "check", tone: "good" },
  moving: { word: "Moving", sign: "moving", tone: "busy" },
  degraded: { word: "Degraded", sign: "warning", tone: "warn" },
  down: { word: "Down", sign: "cross", tone: "bad" },
  unconfirmed: { word: "Site offline", sign: "question", tone: "warn" },
};

export const failing: Look = { word: "Failing", sign: "cross", tone: "bad" };
export const offline: Look = { word: "Offline", sign: "question", tone: "warn" };
export const rolledBack: Look = { word: "Rolled back", sign: "warning", tone: "warn" };
export const awaiting: Look = { word: "Needs approval", sign: "pause", tone: "busy" };

const paused: Look = { word: "Paused", sign: "pause", tone: "busy" };

/** A wait for an approval and a pause need a user, but are no faults. */
export function lookOfDeployment(d: Summary): Look {
  if (d.awaits_approval) return awaiting;
  if (d.paused) return paused;
  return d.rolled_back && d.state === "degraded" ? rolledBack : stateLooks[d.state];
}

/** The node judges a unit. */
export const lookOfUnit = ({ phase, verdict }: Unit): Look => lookOf(verdict?.reason && phase !== "DOWN" ? verdict.level : phase);

export const messageOf = (u: Unit): string => [u.verdict?.message || u.last_error || u.message, u.verdict?.next].filter(Boolean).join("; run ");

/** The look of a cluster's health, of a unit's phase, of a condition, of an event. */
export function lookOf(word: string): Look {
  switch (word) {
    case "Healthy":
    case "RUNNING":
    case "True":
      return { word: word === "RUNNING" ? "Running" : word, sign: "check", tone: "good" };
    case "Failing":
      return failing;
    case "Offline":
      return offline;
    case "Normal":
      return { word, sign: "info", tone: "calm" };
    case "Degraded":
    case "Warning":
      return { word, sign: "warning", tone: "warn" };
    case "Unhealthy":
    case "DOWN":
    case "Alarm":
      return { word: word === "DOWN" ? "Down" : word, sign: "cross", tone: "bad" };
    case "False":
      return { word, sign: "cross", tone: "warn" };
    case "PENDING":
    case "DEPLOYING":
    case "DELETING":
      return { word: word.charAt(0) + word.slice(1).toLowerCase(), sign: "moving", tone: "busy" };
    default:
      return { word: word || "Unknown", sign: "question", tone: "warn" };
  }
}

export function Sign({ sign, tone = "" }: { sign: SignName; tone?: Tone | "" }) {
  return (
    <svg class={"sign " + tone} viewBox="0 0 16 16" aria-hidden="true">
      <path d={drawings[sign]} />
    </svg>
  );
}

export function Mark({ look }: { look: Look }) {
  return (
    <span class={"mark " + look.tone}>
      <Sign sign={look.sign} />
      {look.word}
    </span>
  );
}

const spans: [number, string][] = [
  [86_400, "d"],
  [3_600, "h"],
  [60, "min"],
];

/** A stretch of time in its largest unit: 4 min. */
export function span(millis: number): string {
  const seconds = Math.max(0, Math.round(millis / 1000));
  for (const [size, unit] of spans) if (seconds >= size) return `${Math.floor(seconds / size)} ${unit}`;
  return `${seconds} s`;
}

/** Times before 1970 stand for "never". */
const known = (at?: string): boolean => at !== undefined && Date.parse(at) > 0;

export function Ago({ at }: { at?: string | undefined }) {
  const now = useNow(10);
  if (!known(at)) return null;
  return (
    <time dateTime={at!} title={new Date(at!).toLocaleString()}>
      {span(now - Date.parse(at!))}
    </time>
  );
}

/** How long a state has lasted: for 4 min. */
export function Lasting({ since }: { since?: string | undefined }) {
  if (!known(since)) return null;
  return (
    <span class="soft">
      for <Ago at={since} />
    </span>
  );
}

/** What is still to come: in 20 s. */
export function Until({ at }: { at?: string | undefined }) {
  const now = useNow(1);
  if (!known(at)) return null;
  const left = Date.parse(at!) - now;
  return <time dateTime={at!}>{left > 0 ? "in " + span(left) : "now"}</time>;
}

export const clock = (at: number | string): string =>
  new Date(at).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", second: "2-digit", hour12: false });

/** A moment in a list of what happened: the time, and the day if that is another one. */
export function Moment({ at }: { at: string }) {
  const date = new Date(at);
  const today = date.toDateString() === new Date().toDateString();
  const day = `${date.getDate()} ${date.toLocaleDateString([], { month: "short" })} `;
  return (
    <time dateTime={at} title={date.toLocaleString()}>
      {today ? clock(at) : day + clock(at).slice(0, 5)}
    </time>
  );
}

/** The author of a change, with the full principal as a tooltip. */
export function Sender({ of }: { of: ChangedBy }) {
  return of.by ? <span title={of.by_name ? `${of.by_name} (${of.by})` : of.by}>{of.by_name || of.by}</span> : null;
}

const instants = /(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d))/;

/** The command in a message about a missing Secret, as model.CutSecretCommand finds it, or about a loss. */
export const commandInText = /(kubectl [^;]*create secret [^;]*|oprc-pm objects restore [^;]*--from-backup lost)/;

/** A sentence of the server, with its times as the reader's clock shows them. One click selects a command in it. */
export function Said({ text }: { text: string }) {
  const withTimes = (words: string) => words.split(instants).map((part, i) => (i % 2 ? <Moment at={part} key={i} /> : part));
  return (
    <>
      {text.split(commandInText).map((part, i) =>
        i % 2 ? (
          <code class="whole" key={i}>
            {part}
          </code>
        ) : (
          withTimes(part)
        ),
      )}
    </>
  );
}

/** What went wrong, in the server's words, and the way on. */
export function Failure({ error, retry, staleSince = 0 }: { error: unknown; retry?: (() => void) | undefined; staleSince?: number }) {
  const { message, requestId } = error instanceof ApiError ? error : words(error);
  return (
    <div class="failure" role="alert">
      <p>
        <Said text={message} />
      </p>
      {staleSince > 0 && <p>What follows is from {clock(staleSince)}, and may be out of date.</p>}
      {requestId && (
        <p class="soft">
          Request <code>{requestId}</code>
        </p>
      )}
      {retry && (
        <button type="button" onClick={retry}>
          Retry
        </button>
      )}
    </div>
  );
}

/** Says that something is loading, once that takes long enough to be noticed. */
export function Loading() {
  const [slow, setSlow] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSlow(true), 300);
    return () => clearTimeout(timer);
  }, []);
  return (
    <p class="loading" role="status">
      {slow ? "Loading…" : ""}
    </p>
  );
}

/** The heading of a page about one resource. It names the kind, because a class and a deployment often share a name. */
export function Title({ kind, name }: { kind: string; name: string }) {
  return (
    <h1>
      <span class="soft">{kind}</span> {name}
    </h1>
  );
}

export function Empty({ children }: { children: ComponentChildren }) {
  return <p class="empty">{children}</p>;
}

/** The page for something that does not exist. It leads to a list, or else to the overview. */
export function Missing({ text, list }: { text: string; list?: string }) {
  return (
    <>
      <h1>Not found</h1>
      <Empty>
        {capital(text)}. <a href={href(list ? [list] : [])}>Go to the {list ?? "overview"}</a>
      </Empty>
    </>
  );
}

/** A name, its value, and how much room it needs. */
export type Fact = [name: string, value: ComponentChildren, room?: "long" | "longest"];

/** A card of named values. It leaves out those that are empty. */
export function Facts({ of }: { of: Fact[] }) {
  return (
    <dl class="facts card">
      {of.map(
        ([name, value, room]) =>
          value && (
            <div key={name} class={room}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

/** The tabs of a page, each as its id and title. */
export function Tabs({ label, tabs, chosen, hrefOf }: { label: string; tabs: readonly (readonly [string, string])[]; chosen: string; hrefOf: (id: string) => string }) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map(([id, title]) => (
        <a key={id} href={hrefOf(id)} aria-current={id === chosen ? "page" : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}

/** A text as the start of a sentence. */
export const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** 1,000. toLocaleString would do the same, a hundred times slower. */
export const count = (n: number): string => (n < 1000 ? String(n) : String(n).replace(/\B(?=(\d{3})+$)/g, ","));

/** 1 deployment, 2 deployments. */
export const counted = (n: number, thing: string): string => `${count(n)} ${thing}${n === 1 ? "" : "s"}`;

/** a, b and 3 more. */
export const listed = (all: string[], most = 8): string => all.slice(0, most).join(", ") + (all.length > most ? ` and ${count(all.length - most)} more` : "");

/** 48 MB. */
export function bytes(n: number): string {
  const units = ["bytes", "kB", "MB", "GB", "TB"];
  let i = 0;
  for (; n >= 1000 && i < units.length - 1; i++) n /= 1000;
  return `${i > 0 && n < 10 ? n.toFixed(1) : Math.round(n)} ${units[i]}`;
}

/** Whether a text that the page shows already holds a message. */
export const isSaid = (message: string | undefined, said: string): boolean => !!message && said.includes(message);
