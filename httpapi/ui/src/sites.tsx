import type { ComponentChildren } from "preact";
import { Named, Why } from "./cells";
import { inRuns } from "./names";
import { type Look, Mark, count, counted, failing, offline, stateLooks } from "./parts";
import { clusterHref } from "./route";
import { Table } from "./table";
import type { SiteCounts, SiteState } from "./types";

// A deployment that runs everywhere counts its sites, and lists only the worst.

export const siteLooks: Record<SiteState, Look> = {
  failing,
  held: { word: "Held", sign: "pause", tone: "warn" },
  offline,
  changing: { ...stateLooks.moving, word: "Changing" },
  waiting: { word: "Waiting", sign: "pause", tone: "busy" },
  running: stateLooks.running,
};

/** How many sites serve, whichever revision they run. */
export const sitesText = (sites: SiteCounts): string => `${count(sites.serving ?? sites.running)} of ${counted(sites.total, "site")}`;

/** The number of sites in each state, then the children, and the worst sites with their reasons. */
export function Sites({ of, children }: { of: SiteCounts; children: ComponentChildren }) {
  // The server counts the queued sites among the changing ones.
  const counts = { ...of, changing: (of.changing ?? 0) - (of.queued ?? 0) };
  const looks = { ...siteLooks, queued: siteLooks.waiting };
  const states = (Object.keys(looks) as (keyof typeof looks)[]).filter((state) => counts[state]);
  return (
    <>
      <h2>{sitesText(of)} serving</h2>
      <p class="tools">
        {states.map((state) => (
          <Mark key={state} look={{ ...looks[state], word: `${count(counts[state]!)} ${state}` }} />
        ))}
      </p>
      {children}
      {of.worst && (
        <Table
          label="Worst sites"
          wraps
          keyOf={(s) => s.cluster}
          rows={inRuns(of.worst, (s) => s.state, (s) => s.cluster)}
          columns={[
            { title: "State", kind: "state", cell: (s) => <Mark look={siteLooks[s.state]} /> },
            { title: "Worst sites", kind: "name last", cell: (s) => <Named name={s.cluster} href={clusterHref(s.cluster)} why={s.why} /> },
            { title: "Why", kind: "why", cell: (s) => <Why text={s.why} /> },
          ]}
        />
      )}
      <h2>All sites</h2>
    </>
  );
}
