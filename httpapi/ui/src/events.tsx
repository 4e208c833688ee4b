import { byName, grouped } from "./names";
import { Mark, Moment, Said, Sender, counted, lookOf } from "./parts";
import { clusterHref, deploymentHref, href, packageHref } from "./route";
import { Table } from "./table";
import type { PlatformEvent } from "./types";

function subjectHref(e: PlatformEvent): string {
  switch (e.kind) {
    case "deployment":
      return deploymentHref(e.name);
    case "cluster":
      return e.name === "*" ? href(["clusters"]) : clusterHref(e.name);
    case "package":
      return packageHref(e.name);
    default:
      return href(["control-plane"]);
  }
}

/** The cluster in which something happened, unless the event is about that cluster. */
const clusterOf = (e: PlatformEvent) => (e.clusters ? [...e.clusters].sort(byName).join(", ") : e.cluster !== "*" && e.cluster !== e.name && e.cluster);

function subjectOf(e: PlatformEvent): string {
  if (e.group) return "group " + e.group;
  return e.name !== "*" ? e.name : e.clusters ? counted(e.clusters.length, "cluster") : "all clusters";
}

/** Keeps one of the events that all members of a group have. */
const distinct = (events: PlatformEvent[]): PlatformEvent[] => [...grouped(events, (e) => (e.group ? [e.group, e.at, e.reason, e.message].join() : String(e.sequence))).values()].map((same) => same[0]!);

/** The message of an event. A narrow screen has no columns for the type and the cluster, so they stand before it. */
function What({ event: e }: { event: PlatformEvent }) {
  return (
    <>
      {e.type !== "Normal" && (
        <span class="narrow">
          <Mark look={lookOf(e.type)} />{" "}
        </span>
      )}
      {clusterOf(e) && <span class="narrow">{clusterOf(e)}: </span>}
      <Said text={e.message || e.reason} />
    </>
  );
}

/** site is the cluster whose page this is, which needs no column. */
export function EventTable({ events, about = true, site }: { events: PlatformEvent[]; about?: boolean; site?: string }) {
  return (
    <Table
      label="Events"
      wraps="always"
      keyOf={(e) => String(e.sequence)}
      rows={distinct(events)}
      columns={[
        { title: "At", kind: "moment", cell: (e) => <Moment at={e.at} /> },
        { title: "Type", kind: "state wide", cell: (e) => <Mark look={lookOf(e.type)} /> },
        ...(about
          ? [
              {
                title: "About",
                kind: "name last",
                cell: (e: PlatformEvent) => (
                  <>
                    <a href={subjectHref(e)} title={e.name}>
                      {subjectOf(e)}
                    </a>
                    <span class="below">
                      <What event={e} />
                    </span>
                  </>
                ),
              },
            ]
          : []),
        {
          title: "What",
          kind: about ? "why" : "why alone",
          cell: (e) => (
            <span title={e.reason + (e.message ? ": " + e.message : "")}>
              <What event={e} />
            </span>
          ),
        },
        { title: "Cluster", kind: "cluster wide", has: (e) => !site && clusterOf(e), cell: clusterOf },
        { title: "Who", kind: "cluster wide", has: (e) => e.by, cell: (e) => <Sender of={e} /> },
      ]}
    />
  );
}
