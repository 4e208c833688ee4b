// A browser has six connections to a server at most, for all its tabs together, and a stream
// holds one as long as it lasts. So the tabs tell each other which of them follow the
// platform: the first few hold a stream, the others take turns.

/** This many tabs hold a stream; the rest of the connections is for everything else. */
const mostStreams = 3;
/** How long a tab listens in its turn, and how long it rests after that. */
export const turnMillis = 250;
export const restMillis = 1250;

interface Word {
  id: string;
  follows: boolean;
}

const tellMillis = 10_000;
const forgetMillis = 90_000; // a tab in the background has its timers slowed down

// The first ones come first in the order of their names, too.
const mine = Date.now().toString().padStart(16, "0") + Math.random();
const others = new Map<string, number>();
const channel = new BroadcastChannel("oprc-pm");
let follows = false;
let crowd: (() => void) | null = null;

const tell = (): void => channel.postMessage({ id: mine, follows } satisfies Word);

channel.onmessage = ({ data }: MessageEvent<Word>) => {
  const known = others.has(data.id);
  if (!data.follows) return void others.delete(data.id);
  others.set(data.id, Date.now());
  if (known) return;
  if (follows) tell(); // it does not know of this one either
  if (takesTurns()) crowd?.();
};

setInterval(() => follows && tell(), tellMillis);
addEventListener("pagehide", () => setFollows(false));
addEventListener("pageshow", (event) => event.persisted && setFollows(true));

/** Tells the other tabs whether this one follows the platform. */
export function setFollows(now: boolean): void {
  if (follows === now) return;
  follows = now;
  tell();
}

/** Tells whether enough other tabs hold a stream already. */
export function takesTurns(): boolean {
  const since = Date.now() - forgetMillis;
  let before = 0;
  for (const [id, heard] of others) {
    if (heard < since) others.delete(id);
    else if (id < mine) before++;
  }
  return before >= mostStreams;
}

/** Has a function called when it turns out that this tab is one of those that take turns. */
export function onCrowd(then: () => void): void {
  crowd = then;
}
