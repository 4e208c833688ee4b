import { ApiError, endSession, forbidden, get, loginWanted, read, send, signedIn, words } from "./api";
import { whereOf } from "./eventfilter";
import { inOrder, reorder } from "./filter";
import { Reader, failures } from "./read";
import { route } from "./route";
import { Store } from "./store";
import { summaryOf } from "./summary";
import { onCrowd, restMillis, setFollows, takesTurns, turnMillis } from "./tabs";
import type { Change, Cluster, ControlPlane, Platform, PlatformEvent, Session, Summary } from "./types";

// The data that all pages share is read once. One watch stream then keeps it current, as long
// as the tab is visible.

/** Deployments that are held at most: with more, a filter must choose. */
export const mostDeployments = 20_000;

const mostEvents = 500;
const hiddenMillis = 30_000;
const silenceMillis = 45_000;
const drawMillis = 250;

export interface Connection {
  /** loading: nothing is there yet; lost: what is there was true at since. */
  state: "loading" | "live" | "lost";
  since: number;
  /** When the next try begins, and why the last one failed. */
  retryAt: number;
  error?: ApiError;
}

export const connection = new Store<Connection>({ state: "loading", since: Date.now(), retryAt: 0 });

/** Deployments by key and with the worst first. The map stays and changes; the object around it is new each time. */
export const deployments = new Store({ byKey: new Map<string, Summary>(), worst: [] as Summary[], more: false });
export const clusters = new Store<Cluster[]>([]);
/** The newest events, the newest first. */
export const events = new Store<PlatformEvent[]>([]);
/** Counts changes of packages. */
export const packageChanges = new Store(0);
export const platform = new Store<Platform | null>(null);
export const session = new Store<Session | null>(null);
const servers = new Reader(() => get<ControlPlane>("/api/v1/cluster/health"));
export const controlPlane = servers.state;
/** Milliseconds since this node heard from a leader; null: it has one. */
export const behind = new Store<number | null>(null);

/** True while the page can't vouch for what it shows. Nothing is green then. */
export const isStale = new Store(false);
for (const store of [connection, failures, behind, controlPlane]) {
  store.follow(() => {
    const { state, error } = connection.value;
    const isLeaderless = controlPlane.value.value?.leader === "" && !!controlPlane.value.value.problems;
    isStale.set((state !== "live" && !!error) || failures.value.size > 0 || behind.value !== null || isLeaderless);
  });
}

// Changes that come together are drawn together.

const stale = new Set<() => void>();
let drawTimer = 0;
let drawn = 0;

function soon(draw: () => void): void {
  stale.add(draw);
  if (drawTimer) return;
  drawTimer = window.setTimeout(
    () => {
      drawTimer = 0;
      drawn = Date.now();
      const all = [...stale];
      stale.clear();
      for (const each of all) each();
    },
    Math.max(0, drawn + drawMillis - Date.now()),
  );
}

const changedKeys = new Set<string>();

function drawDeployments(): void {
  const { byKey, worst, more } = deployments.value;
  deployments.set({ byKey, worst: reorder(worst, byKey, changedKeys), more });
  changedKeys.clear();
}

// The open deployment: its units come with the stream, too.

let open: { key: string; changed: () => void } | null = null;

/** Has changed called whenever something about a deployment changes, until the result is called. */
export function watchDeployment(key: string, changed: () => void): () => void {
  const mine = { key, changed };
  open = mine;
  reopen();
  return () => {
    if (open === mine) open = null; // the stream may go on as it is
  };
}

let stream: AbortController | null = null;

const reopen = (): void => stream?.abort("reopen");
onCrowd(reopen);

let wake: (() => void) | null = null;

/** Tries again at once. */
export function retryNow(): void {
  wake?.();
}

function pause(millis: number): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      wake = null;
      resolve();
    };
    const timer = setTimeout(done, millis);
    wake = done;
  });
}

function until<T>(store: Store<T>, holds: (value: T) => boolean): Promise<void> {
  return new Promise((resolve) => {
    if (holds(store.value)) return resolve();
    const stop = store.follow(() => {
      if (!holds(store.value)) return;
      stop();
      resolve();
    });
  });
}

const seen = new Store(!document.hidden);
let hiding = 0;
document.addEventListener("visibilitychange", () => {
  clearTimeout(hiding);
  if (!document.hidden) return seen.set(true), pollSoon();
  hiding = window.setTimeout(() => {
    seen.set(false);
    setFollows(false);
    stream?.abort("hidden");
  }, hiddenMillis);
});

/** Follows the platform for as long as the page is there. */
export async function follow(): Promise<never> {
  poll();
  let index = 0;
  let attempts = 0;
  for (;;) {
    await until(seen, Boolean);
    await until(loginWanted, (wanted) => wanted === "");
    setFollows(true);
    try {
      if (index === 0) index = await readLists();
      await readChanges(index, (reached) => {
        index = reached;
        attempts = 0;
      });
      if (takesTurns()) await pause(restMillis);
    } catch (error) {
      const failure = words(error);
      if (loginWanted.value) continue;
      pollSoon(); // the cause may be a lost quorum, or the end of the session
      if (failure.status === 410) index = 0; // too long ago: from the start
      const wait = Math.min(30_000, 1000 * 2 ** attempts++) * (0.75 + Math.random() / 2);
      const { state, since } = connection.value;
      connection.set({ state: state === "loading" ? "loading" : "lost", since: state === "live" ? Date.now() : since, retryAt: Date.now() + wait, error: failure });
      await pause(wait);
    }
  }
}

/** Reads what all pages show, and returns from where on changes are to be followed. */
async function readLists(): Promise<number> {
  const [found, told] = await Promise.all([
    readDeployments(),
    fresh<PlatformEvent[]>(`/api/v1/events?limit=${mostEvents}`),
    // The map need not wait for the deployments.
    fresh<Cluster[]>("/api/v1/clusters").then((all) => clusters.set(all.body)),
  ]);
  const worst = inOrder([...found.byKey.values()]);
  await new Promise((resolve) => setTimeout(resolve)); // reading and drawing ten thousand in one task would block the page
  deployments.set({ byKey: found.byKey, worst, more: found.more });
  changedKeys.clear();
  events.set(told.body.reverse());
  packageChanges.set(packageChanges.value + 1);
  open?.changed();
  return Math.min(found.index, told.index);
}

/** Reads the deployments. */
async function readDeployments(): Promise<{ byKey: Map<string, Summary>; more: boolean; index: number }> {
  const byKey = new Map<string, Summary>();
  let index = Infinity;
  let next = `view=summary&limit=${mostDeployments}`;
  while (next && byKey.size < mostDeployments) {
    const page = await fresh<Summary[]>("/api/v1/deployments?" + next);
    for (const d of page.body) byKey.set(d.key, summaryOf(d));
    index = Math.min(index, page.index);
    next = page.next;
  }
  return { byKey, more: next !== "", index };
}

/** Reads from the leader's state or, while there is no leader, what this node knows. */
export async function fresh<T>(path: string): Promise<{ body: T; index: number; next: string }> {
  try {
    if (behind.value === null) return await read<T>(path);
  } catch (error) {
    if (words(error).status !== 503) throw error;
  }
  const answer = await read<T>(path + (path.includes("?") ? "&" : "?") + "consistency=stale");
  const silence = answer.headers.get("X-Oprc-Last-Contact-Ms"); // only reads of the state have it
  if (silence) behind.set(Number(silence));
  return answer;
}

/** Follows changes from an index on; returns when the stream is to be opened anew. */
async function readChanges(since: number, reached: (index: number) => void): Promise<void> {
  const mine = (stream = new AbortController());
  const query = new URLSearchParams({ view: "summary", since: String(since) });
  query.set("kind", "deployment,cluster,cluster_health,event,package" + (open ? ",unit" : ""));
  if (open) query.set("deployment", open.key);
  let silence = 0;
  const heard = (): void => {
    clearTimeout(silence);
    silence = window.setTimeout(() => mine.abort("silent"), silenceMillis);
  };
  heard();
  try {
    const response = await send("/api/v1/watch?" + query, { signal: mine.signal });
    if (connection.value.state !== "live") connection.set({ state: "live", since: Date.now(), retryAt: 0 });
    if (takesTurns()) setTimeout(() => mine.abort("turn"), turnMillis);
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    let ended = false; // by a node that says goodbye: another one may go on at once
    for (;;) {
      const { done, value } = await reader.read().catch(() => ({ done: true, value: "" }));
      if (done && ended) return pollSoon(); // it may have lost its leader
      if (done) throw new ApiError("The connection was closed.", 0);
      heard();
      text += value;
      const parts = text.split("\n\n");
      text = parts.pop()!;
      for (const part of parts) {
        const index = take(part);
        if (index) reached(index);
        ended ||= part.startsWith("event: end");
      }
    }
  } catch (error) {
    if (mine.signal.aborted && mine.signal.reason !== "silent") return;
    throw error;
  } finally {
    clearTimeout(silence);
    mine.abort();
  }
}

/** Takes one part of the stream, and returns up to which change it is complete; 0: it does not say. */
function take(part: string): number {
  let id = 0;
  let name = "";
  let data = "";
  for (const line of part.split("\n")) {
    if (line.startsWith("id: ")) id = Number(line.slice(4));
    else if (line.startsWith("event: ")) name = line.slice(7);
    else if (line.startsWith("data: ")) data = line.slice(6);
  }
  if (name === "put" || name === "delete") apply(JSON.parse(data) as Change);
  if (name === "error") {
    const body = JSON.parse(data) as { error: string; code?: string; request_id?: string };
    throw new ApiError(body.error, body.code === "gone" ? 410 : 500, body.request_id);
  }
  return id;
}

function apply(change: Change): void {
  switch (change.kind) {
    case "deployment":
      if (change.type === "put") deployments.value.byKey.set(change.key, summaryOf(change.document as Summary));
      else deployments.value.byKey.delete(change.key);
      changedKeys.add(change.key);
      soon(drawDeployments);
      if (open?.key === change.key) soon(open.changed);
      if ((route.value.path[0] ?? "clusters") === "clusters" || change.type !== "put") readClustersSoon(); // the overview shows their units, too
      break;
    case "unit":
      if (open) soon(open.changed);
      break;
    case "cluster":
    case "cluster_health":
      readClustersSoon();
      break;
    case "package":
      soon(() => packageChanges.set(packageChanges.value + 1));
      break;
    case "event":
      if (change.type !== "put") break;
      tell(change.document as PlatformEvent);
      if (whereOf(change.document as PlatformEvent).length > 0) readClustersSoon(); // each trouble of a site begins and ends with an event
      break;
  }
}

function tell(event: PlatformEvent): void {
  if (events.value.some((known) => known.sequence === event.sequence)) return;
  news.push(event);
  soon(drawEvents);
  if (event.kind !== "deployment") pollSoon();
}

const news: PlatformEvent[] = [];

function drawEvents(): void {
  const all = [...news.splice(0), ...events.value];
  events.set(all.sort((a, b) => b.sequence - a.sequence).slice(0, mostEvents));
}

const clustersReader = new Reader(async () => clusters.set((await fresh<Cluster[]>("/api/v1/clusters")).body));
let clustersTimer = 0;

/** Clusters change together, so they are read together. */
export function readClustersSoon(): void {
  const pause = Math.max(1000, 5 * clusters.value.length); // a thousand are half a megabyte
  clustersTimer ||= window.setTimeout(() => {
    clustersTimer = 0;
    clustersReader.ask();
  }, pause);
}

// Servers and backups cannot be watched: they are asked for every so often.

const pollMillis = 10_000;
/** While their own page is shown. */
const lookedAtMillis = 5_000;
/** While a backup is made there. */
const movingMillis = 1_000;
let pollTimer = 0;

export function pollSoon(): void {
  clearTimeout(pollTimer);
  pollTimer = window.setTimeout(poll, drawMillis);
}

function pollPause(): number {
  if (route.value.path[0] !== "control-plane") return pollMillis;
  return platform.value?.backup.running ? movingMillis : lookedAtMillis;
}

function poll(): void {
  clearTimeout(pollTimer);
  pollTimer = window.setTimeout(poll, pollPause());
  if (document.hidden || loginWanted.value) return;
  sessionReader.ask();
  if (session.value) pollNodes();
}

/** Users with roles only in projects may not read these. */
function pollNodes(): void {
  if (session.value?.projects) return;
  servers.ask();
  platformReader.ask();
}

/** Another user, or other rights, end the session: what was loaded may no longer be shown. */
const sessionReader = new Reader(async () => {
  const before = session.value;
  const now = await get<Session>("/api/v1/session").catch((failure: unknown) => {
    if (words(failure).status !== 403) throw failure;
    signedIn.set(true); // a user without a role must be able to sign out
    return null;
  });
  if (before) {
    if (canonical(before) !== canonical(now)) endSession();
  } else if (now) {
    session.set(now);
    pollNodes();
  }
});

/** The server sends the members of a map in any order. */
const canonical = (value: unknown): string => JSON.stringify(value, (_, v: unknown) => (v && typeof v === "object" ? Object.entries(v).sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, one]) => key + canonical(one)).join() : v));

const platformReader = new Reader(async () => {
  try {
    platform.set(await get<Platform>("/api/v1/summary"));
    behind.set(null);
  } catch (error) {
    if (words(error).status !== 503) throw error;
    behind.set(Number((await send("/api/v1/summary?consistency=stale")).headers.get("X-Oprc-Last-Contact-Ms")));
  }
});

forbidden.follow(sessionReader.ask);

// Load the user's permissions right after the sign-in.
loginWanted.follow(() => {
  if (!loginWanted.value) poll();
});
