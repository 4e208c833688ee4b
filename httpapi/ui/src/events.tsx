import { Mark, Moment, Said, Sender, lookOf } from "./parts";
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
const clusterOf = (e: PlatformEvent) => e.cluster !== "*" && e.cluster !== e.name && e.cluster;

/** The message of an event. A narrow screen has no column for the type, so a warning or an alarm stands before it. */
function What({ event: e }: { event: PlatformEvent }) {
  return (
    <>
      {e.type !== "Normal" && (
        <span class="narrow">
          <Mark look={lookOf(e.type)} />{" "}
        </span>
      )}
      <Said text={e.message || e.reason} />
    </>
  );
}

export function EventTable({ events, about = true }: { events: PlatformEvent[]; about?: boolean }) {
  return (
    <Table
      label="Events"
      wraps
      keyOf={(e) => String(e.sequence)}
      rows={events}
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
                      {e.name === "*" ? "all clusters" : e.name}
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
        { title: "Cluster", kind: "cluster wide", has: clusterOf, cell: clusterOf },
        { title: "Who", kind: "cluster wide", has: (e) => e.by, cell: (e) => <Sender of={e} /> },
      ]}
    />
  );
}
