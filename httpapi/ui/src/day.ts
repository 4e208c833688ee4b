import { useEffect, useMemo } from "preact/hooks";
import { deploymentPath, unless } from "./api";
import { whereOf } from "./eventfilter";
import { releaseOf } from "./group";
import { connection, events, fresh } from "./live";
import { grouped } from "./names";
import { type Loaded, useCalm, useRead } from "./read";
import { useNow, useStore } from "./store";
import type { Deployment, PlatformEvent, Summary } from "./types";

// What the overview reads about the last 24 hours.

const dayMillis = 86_400_000;

/** Each kind has its own request and limit, so that a thousand connections don't crowd out a rollback. */
const questions = [
  "kind=deployment&type=Warning,Alarm",
  ...["RolloutStarted", "RolloutComplete", "RolloutUndone", "ObjectRestoreDone"].map((reason) => "kind=deployment&reason=" + reason),
  "kind=cluster&reason=ClusterUnhealthy",
];
const mostOfAKind = 2000;

async function readDay(): Promise<PlatformEvent[]> {
  const answers = await Promise.all(questions.map((question) => fresh<PlatformEvent[]>(`/api/v1/events?limit=${mostOfAKind}&since=24h&${question}`)));
  return answers.flatMap((answer) => answer.body);
}

/** The events of the last 24 hours, the oldest first. The stream adds the newest ones, but holds too few for a whole day. */
export function useDay(): Loaded<PlatformEvent[]> {
  const now = useNow(60);
  const reading = useRead(readDay, [], [now]);
  const { value, error, retry } = reading;
  const { state } = useStore(connection);
  useEffect(() => void (state === "live" && error && retry()), [state]);
  const news = useStore(events);
  const found = useMemo(() => {
    if (!value) return null;
    const all = [...new Map([...value, ...news].map((e) => [e.sequence, e])).values()].sort((a, b) => a.sequence - b.sequence);
    return all.filter((e) => Date.parse(e.at) > now - dayMillis);
  }, [value, news, now]);
  return { ...reading, value: found };
}

const mostReleases = 12;

/** The documents of the releases that may have left sites behind, one for each group. A summary does not name those sites. */
export function useUnfinished(worst: Summary[]): Deployment[] {
  const unfinished = worst.filter((d) => (d.sites ? d.sites.running < d.sites.total : d.clusters.length > 1 && (d.state === "degraded" || d.state === "unconfirmed")));
  const firsts = [...grouped(unfinished, releaseOf).values()].slice(0, mostReleases).map((members) => members[0]!);
  const version = useCalm(firsts.map((d) => `${d.key} ${d.resource_version}`).join(), 2000);
  // A deployment may have been deleted meanwhile.
  const read = (d: Summary) => fresh<Deployment>(deploymentPath(d.key)).then((answer) => [answer.body], unless(404, []));
  return useRead(async () => (await Promise.all(firsts.map(read))).flat(), [], [version]).value ?? [];
}

/** Gives each cluster of an event its own copy. */
export const bySite = (told: PlatformEvent[]): PlatformEvent[] => told.flatMap((e) => whereOf(e).map((cluster) => ({ ...e, cluster })));
