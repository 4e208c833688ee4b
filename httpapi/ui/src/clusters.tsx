import { useState } from "preact/hooks";
import { Act, Dialog, Lack, preview, useDoing } from "./actions";
import { send } from "./api";
import { DeploymentTable } from "./deployments";
import { clusters, connection, deployments } from "./live";
import { Named, Names, Why } from "./cells";
import { FleetMap, GroupBy, byHealth, clusterWhy, unitsText } from "./map";
import { Ago, Empty, Failure, Loading, Mark, Said, count, counted, lookOf } from "./parts";
import { useRead } from "./read";
import { Removal } from "./remove";
import { clusterHref, deploymentHref, href, replace, route } from "./route";
import { useStore } from "./store";
import { Table } from "./table";
import type { Cluster, DrainPlan } from "./types";

/** The value of ?map= for a map without groups; no label has this name. */
const ungrouped = "-";

export function Clusters() {
  const query = useStore(route).query;
  const all = useStore(clusters);
  const { state } = useStore(connection);
  if (state === "loading" && all.length === 0) return <Loading />;
  const filter = query.get("q") ?? "";
  const map = query.get("map") ?? "";
  const label = map === ungrouped ? "" : map;
  const word = filter.trim().toLowerCase();
  const shown = all
    .filter((c) => [c.name, c.health.status, ...labelsOf(c)].some((part) => part.toLowerCase().includes(word)))
    .sort(byHealth);
  return (
    <>
      <h1>Clusters</h1>
      <div class="tools">
        <input
          type="search"
          aria-label="Filter clusters"
          placeholder="Name, state or label"
          value={filter}
          onInput={(e) => replace(href(["clusters"], { q: e.currentTarget.value, map }))}
        />
        <nav class="choices" aria-label="View">
          <a href={href(["clusters"], { q: filter })} aria-current={map === "" ? "true" : undefined}>
            Table
          </a>
          <a href={href(["clusters"], { q: filter, map: map || ungrouped })} aria-current={map ? "true" : undefined}>
            Map
          </a>
        </nav>
        {map && <GroupBy clusters={all} label={label} choose={(l) => replace(href(["clusters"], { q: filter, map: l || ungrouped }))} />}
      </div>
      {shown.length === 0 ? (
        <Empty>
          {all.length === 0 ? (
            <>
              No clusters yet. Connect one: <code>oprc-pm create cluster NAME --url URL</code>
            </>
          ) : (
            "No cluster matches this filter."
          )}
        </Empty>
      ) : map ? (
        <FleetMap key={label} clusters={shown} label={label} />
      ) : (
        <Table label="Clusters" keyOf={(c) => c.name} rows={shown} columns={clusterColumns} />
      )}
    </>
  );
}

const labelsOf = (c: Cluster): string[] => Object.entries(c.labels ?? {}).map((l) => l.join("="));

const clusterColumns = [
  { title: "State", kind: "state", cell: (c: Cluster) => <Mark look={lookOf(c.health.status)} /> },
  { title: "Name", kind: "name", cell: (c: Cluster) => <Named name={c.name} href={clusterHref(c.name)} why={clusterWhy(c) || unitsText(c)} /> },
  { title: "Units", kind: "number wide", cell: (c: Cluster) => count(c.units) + (c.capacity === undefined ? "" : ` of ${count(c.capacity)}`) },
  { title: "Nodes", kind: "number wide", cell: (c: Cluster) => c.health.node_count != null && `${c.health.ready_nodes ?? "?"} of ${c.health.node_count}` },
  { title: "Why", kind: "why", cell: (c: Cluster) => <Why text={clusterWhy(c)} /> },
  { title: "Labels", kind: "class wide", cell: (c: Cluster) => <Names of={labelsOf(c)} /> },
  { title: "Since", kind: "time", cell: (c: Cluster) => <Ago at={c.health.since} /> },
];

export function ClusterPage({ name }: { name: string }) {
  const all = useStore(clusters);
  const { state } = useStore(connection);
  const { worst } = useStore(deployments);
  const cluster = all.find((c) => c.name === name);
  if (!cluster) return state === "loading" ? <Loading /> : <Empty>There is no cluster {name}. <a href={href(["clusters"])}>Clusters</a></Empty>;
  const here = worst.filter((d) => d.clusters.includes(name));
  const why = clusterWhy(cluster);
  return (
    <>
      <div class="title">
        <h1>{name}</h1>
        <Mark look={lookOf(cluster.health.status)} />
        <span class="soft">
          <Ago at={cluster.health.since} />
        </span>
        <span>{unitsText(cluster)}</span>
        <span class="soft">{labelsOf(cluster).join(", ")}</span>
        <ClusterActions cluster={cluster} />
      </div>
      {why && (
        <p class={"reason " + (cluster.health.status === "Healthy" ? "calm" : lookOf(cluster.health.status).tone)}>
          <span>
            <Said text={cluster.draining ? `${why}: ${counted(cluster.units, "unit")} left` : why} />.
          </span>
        </p>
      )}
      <h2>Deployments here</h2>
      {here.length === 0 ? <Empty>Nothing is placed here.</Empty> : <DeploymentTable rows={here} />}
    </>
  );
}

/** Takes a cluster out of service. Only actions that move or delete units ask for confirmation. */
function ClusterActions({ cluster }: { cluster: Cluster }) {
  const { busy, error, run } = useDoing();
  const [draining, setDraining] = useState(false);
  const path = "/api/v1/clusters/" + encodeURIComponent(cluster.name);
  const held = cluster.cordoned || cluster.draining;
  return (
    <div class="actions">
      <Lack kind="clusters" />
      <Act kind="clusters" busy={busy} onClick={() => void run(() => act(path, held ? "uncordon" : "cordon"))}>
        {cluster.draining ? "Stop draining" : held ? "Uncordon" : "Cordon"}
      </Act>
      {!cluster.draining && (
        <Act kind="clusters" onClick={() => setDraining(true)}>
          Drain…
        </Act>
      )}
      <Removal kind="clusters" name={cluster.name} path={path} command={"oprc-pm delete cluster " + cluster.name} next={href(["clusters"])} />
      {error && <Failure error={error} />}
      {draining && <Drain name={cluster.name} path={path} close={() => setDraining(false)} />}
    </div>
  );
}

/** Cordons, uncordons or drains. It needs no version, since it changes no other field. */
async function act(path: string, action: string): Promise<void> {
  await send(`${path}/${action}`, { method: "POST" });
}

const mostMoves = 12;

/** Shows where everything would go, and sends it there. */
function Drain({ name, path, close }: { name: string; path: string; close: () => void }) {
  const { value, error, retry } = useRead(() => preview<DrainPlan>("POST", path + "/drain"), [name]);
  const stay = value?.moves.filter((m) => m.stays) ?? [];
  const go = value?.moves.filter((m) => !m.stays) ?? [];
  return (
    <Dialog title={"Drain " + name} command={"oprc-pm drain " + name} close={close} ready={value !== null} act={{ name: "Drain " + name, kind: "clusters", run: () => act(path, "drain") }}>
      {error && <Failure error={error} retry={retry} />}
      {!value && !error && <Loading />}
      {value && (
        <>
          <p>{value.moves.length === 0 ? "Nothing runs there. Nothing new will be placed there either." : summaryOf(go)}</p>
          {stay.length > 0 && (
            <>
              <p class="warn">{counted(stay.length, "deployment")} can't leave:</p>
              <ul>
                {stay.slice(0, mostMoves).map((m) => (
                  <li key={m.deployment}>
                    <a href={deploymentHref(m.deployment)}>{m.deployment}</a>: {m.stays}
                  </li>
                ))}
                {stay.length > mostMoves && <li>and {count(stay.length - mostMoves)} more</li>}
              </ul>
            </>
          )}
          {value.omitted > 0 && <p class="note">{counted(value.omitted, "deployment")} more were not checked.</p>}
        </>
      )}
    </Dialog>
  );
}

/** 38 deployments move: 20 to core-1, 18 to edge-2. */
function summaryOf(moves: DrainPlan["moves"]): string {
  if (moves.length === 0) return "Nothing moves.";
  const targets = new Map<string, number>();
  for (const target of moves.flatMap((m) => m.to)) targets.set(target, (targets.get(target) ?? 0) + 1);
  const named = [...targets].sort((a, b) => b[1] - a[1]);
  const where = named.slice(0, 6).map(([target, n]) => `${count(n)} to ${target}`);
  if (named.length > 6) where.push(`others to ${counted(named.length - 6, "more cluster")}`);
  const words = `${counted(moves.length, "deployment")} ${moves.length === 1 ? "moves" : "move"}`;
  return where.length ? `${words}: ${where.join(", ")}.` : `${words} away, and run elsewhere already.`;
}
