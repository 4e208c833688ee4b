import { useMemo, useRef } from "preact/hooks";
import { get } from "./api";
import { Named, Why } from "./cells";
import { New } from "./draft";
import { inOrder, matcher, questionOf, stateIn, states, withState, worstFirst } from "./filter";
import { connection, deployments, mostDeployments } from "./live";
import { Ago, Empty, Loading, Mark, count, lookOfDeployment, stateLooks } from "./parts";
import { type Loaded, Status, useCalm, useRead } from "./read";
import { deploymentHref, filterHref, replace, route } from "./route";
import { sitesText } from "./sites";
import { useStore } from "./store";
import { summaryOf } from "./summary";
import { Table } from "./table";
import type { Summary } from "./types";

export function Deployments() {
  const filter = useStore(route).query.get("q") ?? "";
  const { byKey, worst, more } = useStore(deployments);
  const { state } = useStore(connection);
  const held = useRef(false);
  const order = useRef<string[]>([]);
  const asked = useAnswer(more ? questionOf(filter) : "");
  const all = useMemo(() => asked.value && inOrder(asked.value), [asked.value]) ?? worst;
  if (state === "loading" && byKey.size === 0) return <Loading />;

  const fits = matcher(withState(filter, ""));
  const found = all.filter(fits);
  const chosen = stateIn(filter);
  const rows = arrange(chosen ? found.filter(matcher(filter)) : found, held.current ? order.current : []);
  order.current = rows.map((d) => d.key);
  const hold = (now: boolean) => () => void (held.current = now);
  return (
    <>
      <div class="title">
        <h1>Deployments</h1>
        <New kind="deployments" />
      </div>
      <div class="tools">
        <input
          type="search"
          class="filter"
          aria-label="Filter deployments"
          placeholder="Name, package:web, cluster:edge-1"
          value={filter}
          onInput={(e) => replace(filterHref(e.currentTarget.value))}
        />
        <nav class="choices" aria-label="State">
          <a href={filterHref(withState(filter, ""))} aria-current={chosen === "" ? "true" : undefined}>
            All {count(found.length)}
          </a>
          {states.map((s) => {
            const many = found.filter((d) => d.state === s).length;
            if (many === 0 && chosen !== s) return null;
            return (
              <a key={s} href={filterHref(withState(filter, s))} aria-current={chosen === s ? "true" : undefined}>
                {stateLooks[s].word} {count(many)}
              </a>
            );
          })}
        </nav>
      </div>
      {more && !asked.value && (
        <p class="note" role="status">
          There are more than {count(mostDeployments)} deployments, and these are the first by name. A filter searches all of them.
        </p>
      )}
      {asked.error && <Status of={asked} />}
      {rows.length === 0 ? (
        <Empty>
          {byKey.size === 0 ? (
            <>
              No deployments yet. Start with the button above, or run <code>oprc-pm apply -f FILE</code>
            </>
          ) : (
            "No deployment matches this filter."
          )}
        </Empty>
      ) : (
        <div onPointerEnter={hold(true)} onPointerLeave={hold(false)} onFocusCapture={hold(true)} onBlurCapture={hold(false)}>
          <DeploymentTable rows={rows} />
        </div>
      )}
    </>
  );
}

/** What the server finds for a question; nothing for "". */
function useAnswer(question: string): Loaded<Summary[] | undefined> {
  const calm = useCalm(question, 250);
  return useRead(async () => (calm ? (await get<Summary[]>(`/api/v1/deployments?view=summary&limit=${mostDeployments}&${calm}`)).map(summaryOf) : undefined), [calm]);
}

/** The deployments of a package, the worst first. */
export function useDeploymentsOf(name: string): Summary[] {
  const known = useStore(deployments);
  const asked = useAnswer(known.more ? new URLSearchParams({ package_name: name }).toString() : "");
  return (asked.value ?? known.worst).filter((d) => d.package_name === name).sort(worstFirst);
}

/** While somebody points at the table the rows that are there stay in their places. */
function arrange(rows: Summary[], before: string[]): Summary[] {
  if (before.length === 0) return rows;
  const place = new Map(before.map((key, i) => [key, i]));
  return rows.sort((a, b) => (place.get(a.key) ?? before.length) - (place.get(b.key) ?? before.length));
}

export function DeploymentTable({ rows }: { rows: Summary[] }) {
  return <Table label="Deployments" wraps keyOf={(d) => d.key} rows={rows} columns={columns} />;
}

const columns = [
  { title: "State", kind: "state", cell: (d: Summary) => <Mark look={lookOfDeployment(d)} /> },
  { title: "Name", kind: "name", cell: (d: Summary) => <Named name={d.key} href={deploymentHref(d.key)} why={d.why || pinnedText(d) || `${d.package_name}.${d.class_key} in ${placesText(d)}`} /> },
  { title: "Class", kind: "class wide", cell: (d: Summary) => <span title={`${d.package_name}.${d.class_key}`}>{`${d.package_name}.${d.class_key}`}</span> },
  { title: "Version", kind: "number wide", has: (d: Summary) => d.package_version, cell: (d: Summary) => d.package_version ?? "latest" },
  { title: "Group", kind: "number wide extra", has: (d: Summary) => d.group, cell: (d: Summary) => d.group ?? "" },
  { title: "Clusters", kind: "cluster wide", cell: (d: Summary) => <span title={d.clusters.join(", ")}>{placesText(d)}</span> },
  { title: "Revision", kind: "number wide", cell: (d: Summary) => d.revision || "" },
  { title: "Why", kind: "why", has: (d: Summary) => d.why || d.pinned_to, cell: (d: Summary) => (d.why ? <Why text={d.why} /> : pinnedText(d)) },
  { title: "Since", kind: "time", cell: (d: Summary) => <Ago at={d.since} /> },
];

/** A deployment that runs well may still ignore its package. */
function pinnedText(d: Summary): string {
  return d.pinned_to ? `Pinned to revision ${d.pinned_to} by a rollback` : "";
}

/** Two names, and how many more. */
function placesText({ clusters, sites }: Summary): string {
  if (sites) return sitesText(sites);
  return clusters.length <= 2 ? clusters.join(", ") : `${clusters[0]} and ${count(clusters.length - 1)} more`;
}
