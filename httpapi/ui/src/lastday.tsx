import type { ComponentChildren } from "preact";
import { ClusterLinks, Next } from "./cells";
import { NextWindow, isFrozen } from "./clusterdetails";
import { bySite, useUnfinished } from "./day";
import { stateOf } from "./disks";
import { groupOf, releaseOf, subjectOf } from "./group";
import { clusters, deployments } from "./live";
import { byName, grouped } from "./names";
import { Ago, Empty, type Look, Mark, Moment, Said, Sender, count, counted, lookOf, rolledBack, stateLooks } from "./parts";
import { type Loaded, Status } from "./read";
import { deploymentHref, href } from "./route";
import { sitesText } from "./sites";
import { useStore } from "./store";
import { Table } from "./table";
import type { Cluster, Deployment, PlatformEvent, Summary } from "./types";

/** One thing that the day has brought, for a release or for all sites that share it. */
interface Story {
  id: string;
  look: Look;
  about: ComponentChildren;
  what: ComponentChildren;
  at?: string | undefined;
}

const looks = {
  released: { ...stateLooks.running, word: "Released" },
  releasing: { ...stateLooks.moving, word: "Releasing" },
  replaced: { ...lookOf("Normal"), word: "Replaced" },
  failed: { ...lookOf("Warning"), word: "Failed" },
  behind: { ...lookOf("Warning"), word: "Behind" },
  frozen: { word: "Frozen", sign: "pause", tone: "busy" },
  away: { ...lookOf("Normal"), word: "Was offline" },
} satisfies Record<string, Look>;

const setbacks: Record<string, Look> = { RolledBack: rolledBack, RolloutUndone: rolledBack, RevisionRejected: rolledBack, RolloutFailed: looks.failed };
const steps: Record<string, Look> = { RolloutStarted: looks.releasing, RolloutComplete: looks.released };

/** A story for each revision of a release, the newest first. All members of a group have the same events, so one stands for all. */
function storiesOfRelease(told: PlatformEvent[], d: Summary): Story[] {
  const story = (e: PlatformEvent, look: Look): Story => ({
    id: String(e.sequence),
    look,
    about: <a href={deploymentHref(e.name, "history")}>{d.group ? "group " + d.group : d.key}</a>,
    what: (
      <>
        <Said text={e.message ?? ""} />
        {e.by && e.type === "Normal" && <span class="soft"> (by <Sender of={e} />)</span>}
      </>
    ),
    at: e.at,
  });
  const stories: Story[] = [];
  // A rollback is a rollout too, but its end must not look like a good release.
  let goesBack: "" | "soon" | "now" = "";
  for (const e of told.filter((e) => e.name === d.key)) {
    if (e.reason === "RolloutStarted") goesBack = goesBack === "soon" ? "now" : "";
    if (e.reason in steps && goesBack) continue;
    if (e.reason === "RolledBack" || e.reason === "RolloutUndone") goesBack = "soon";
    if (stories[0]?.look === looks.releasing) {
      if (e.reason === "RolloutStarted") stories[0].look = looks.replaced;
      else stories.shift();
    }
    stories.unshift(story(e, setbacks[e.reason] ?? steps[e.reason]!));
  }
  // The event counted the sites of its own moment, and those that were offline may have caught up since.
  if (stories[0]?.look === looks.released && d.sites && d.state === "running") stories[0].what = `revision ${d.revision} runs in ${sitesText(d.sites)}`;
  return stories;
}

/** The releases, the newest first, but those with a setback before all others. */
function releaseStories(day: PlatformEvent[], byKey: Map<string, Summary>): Story[] {
  const told = day.filter((e) => (e.reason in setbacks || e.reason in steps) && byKey.has(e.name));
  const releases = [...grouped(told, (e) => releaseOf(byKey.get(e.name)!)).values()].map((some) => storiesOfRelease(some, byKey.get(some.at(-1)!.name)!));
  const rank = (stories: Story[]): number => Number(stories.every((s) => s.look.tone !== "warn"));
  return releases.sort((a, b) => rank(a) - rank(b) || Date.parse(b[0]!.at!) - Date.parse(a[0]!.at!)).flat();
}

const nameOf = (d: Deployment): string => subjectOf(d.key, groupOf(d));
const lacks = (d: Deployment): string => `revision ${d.rollout_status?.revision}${d.rollout?.return_to ? ` (a return to revision ${d.rollout.return_to})` : ""} of ${nameOf(d)}`;

/** The sites that a release has left behind. Frozen ones have their own story. */
function behindStories(d: Deployment, known: Map<string, Cluster>): Story[] {
  const missed = new Set(d.rollout_status?.missed);
  const unsaved = new Set(d.rollout_status?.backup_failed);
  const sites = [...new Set([...missed, ...unsaved, ...(d.rollout_status?.behind ?? [])])].flatMap((name) => known.get(name) ?? []).filter((c) => !isFrozen(c));
  const sick = new Set(d.rollout_status?.excused);
  const causes: [Set<string>, string][] = [
    [sick, "already failing before the release"],
    [missed, "offline in the window"],
    [unsaved, "the backup before the change has failed"],
    [new Set(d.rollout_status?.unprepared), "the modules, the backups or the new pods take long"],
  ];
  const causeOf = (c: Cluster): string => causes.find(([names]) => names.has(c.name))?.[1] ?? (stateOf(c) === "Failing" ? "failing" : "offline during the release");
  return [...grouped(sites, causeOf)].map(([cause, some]) => ({
    id: `behind/${d.key}/${cause}`,
    look: looks.behind,
    about: <ClusterLinks names={some.map((c) => c.name)} />,
    what: (
      <>
        {cause}, so {lacks(d)} does not run there
        <Next>
          {sick.has(some[0]!.name) || cause === "failing" ? (
            "Fix the site. It then catches up by itself."
          ) : some.some((c) => c.next_window?.opens) ? (
            <>
              Wait for the next window (<NextWindow of={some} />
              ). In an emergency, this changes all but frozen sites now, without their backups: <code class="whole">oprc-pm rollout resume {d.key} --now</code>
            </>
          ) : unsaved.has(some[0]!.name) ? (
            <a href={deploymentHref(d.key)}>See why the backup fails.</a>
          ) : (
            "A site catches up by itself when it is online and prepared."
          )}
        </Next>
      </>
    ),
  }));
}

/** A freeze is somebody's wish, so it needs no attention. But it is easily forgotten. */
function frozenStories(all: Cluster[], unfinished: Deployment[]): Story[] {
  const names = all.filter(isFrozen).map((c) => c.name);
  if (names.length === 0) return [];
  const missing = unfinished.filter((d) => d.rollout_status?.behind?.some((name) => names.includes(name))).map(lacks);
  const what = (
    <>
      the window is "never", so no release arrives{missing.length > 0 && `; missing there: ${missing.join(", ")}`}
      <Next>
        To end the freeze, run <code class="whole">oprc-pm clusters window previous --cluster {names.length === 1 ? names[0] : "NAME"}</code>
      </Next>
    </>
  );
  return [{ id: "frozen", look: looks.frozen, about: <ClusterLinks names={names} />, what }];
}

/** The sites that were away and are back. Those that are still away need attention. */
function awayStories(day: PlatformEvent[], known: Map<string, Cluster>): Story[] {
  const losses = bySite(day.filter((e) => e.reason === "ClusterUnhealthy")).filter((e) => known.get(e.cluster!)?.health.status === "Healthy");
  if (losses.length === 0) return [];
  const names = [...new Set(losses.map((e) => e.cluster!))];
  const back = names.map((name) => known.get(name)!.health.since ?? "").sort().at(-1);
  const what = (
    <>
      {losses.length === 1 ? "it stopped answering" : `${counted(losses.length, "outage")}; the first began`} at <Moment at={losses[0]!.at} />
      {losses.length > 1 && (
        <>
          , the last at <Moment at={losses.at(-1)!.at} />
        </>
      )}
      {back && (
        <>
          , and {losses.length === 1 ? "is" : names.length === 1 ? "the site is" : "all are"} back since <Moment at={back} />
        </>
      )}
    </>
  );
  return [{ id: "away", look: looks.away, about: <ClusterLinks names={names} />, what, at: back }];
}

const objectLooks: Record<string, Look> = {
  DataGridRestarted: { ...lookOf("Warning"), word: "Restarted" },
  ObjectRestoreDone: { ...lookOf("Normal"), word: "Restored" },
};

/** The sites whose objects were lost with a restart, or replaced by a restore. */
function objectStories(day: PlatformEvent[]): Story[] {
  const told = bySite(day.filter((e) => e.reason in objectLooks));
  return [...grouped(told, (e) => e.reason)].map(([reason, some]) => {
    const last = some.at(-1)!;
    const text = `${last.name} in ${last.cluster}: ${last.message}` + (some.length > 1 ? ` (the last of ${count(some.length)})` : "");
    return { id: reason, look: objectLooks[reason]!, about: <ClusterLinks names={[...new Set(some.map((e) => e.cluster!))]} />, what: <Said text={text} />, at: last.at };
  });
}

const mostOfAKind = 5;
const mostReleases = 20;

const columns = [
  { title: "State", kind: "state", cell: (s: Story) => <Mark look={s.look} /> },
  {
    title: "About",
    kind: "name",
    cell: (s: Story) => (
      <>
        {s.about}
        <span class="below">{s.what}</span>
      </>
    ),
  },
  { title: "What", kind: "why", cell: (s: Story) => <span>{s.what}</span> },
  { title: "Ago", kind: "time", cell: (s: Story) => <Ago at={s.at} /> },
];

/** The releases and rollbacks of the last 24 hours, and the sites that were away or are behind. */
export function LastDay({ day }: { day: Loaded<PlatformEvent[]> }) {
  const { byKey, worst } = useStore(deployments);
  const all = useStore(clusters);
  const unfinished = useUnfinished(worst).sort((a, b) => byName(a.key, b.key));
  const known = new Map(all.map((c) => [c.name, c]));
  const told = day.value ?? [];
  const kinds = [releaseStories(told, byKey), unfinished.flatMap((d) => behindStories(d, known)), frozenStories(all, unfinished), objectStories(told), awayStories(told, known)];
  const rows = kinds.flatMap((some, i) => some.slice(0, i === 0 ? mostReleases : mostOfAKind));
  const hidden = kinds.flat().length - rows.length;
  return (
    <>
      <div class="heading">
        <h2>The last 24 hours</h2>
        <a href={href(["events"])}>{hidden > 0 ? `${count(hidden)} more, and all events` : "All events"}</a>
      </div>
      <Status of={day} />
      {rows.length > 0 ? <Table label="The last 24 hours" wraps keyOf={(s) => s.id} rows={rows} columns={columns} /> : day.value && <Empty>There was no release, and no site has come back from an outage.</Empty>}
    </>
  );
}
