import { useMemo, useState } from "preact/hooks";
import { Act, Dialog, Lack, preview, useDoing } from "./actions";
import { type ApiError, deploymentPath, read, send } from "./api";
import { ClusterFacts, ClusterUnits, Timeline, Window, agentText, clusterPath, hasWindow, labelsOf, nodesText, readClusterYaml } from "./clusterdetails";
import { YamlTab } from "./code";
import { type ClassHere, ClassesHere, classesOf } from "./classeshere";
import { stateOf, troubleOf } from "./disks";
import { Edit, edit } from "./draft";
import { LabelDialog } from "./labels";
import { clusters, connection, session } from "./live";
import { Named, Names, Why } from "./cells";
import { FleetMap, GroupBy, byHealth, clusterWhy, unitsText } from "./map";
import { Ago, Empty, Failure, Lasting, Loading, Mark, Missing, Said, Tabs, Title, count, counted, lookOf } from "./parts";
import { useRead } from "./read";
import { Removal } from "./remove";
import { clusterHref, deploymentHref, href, replace, route } from "./route";
import { useSiteColumns } from "./sitecolumns";
import { useNow, useStore } from "./store";
import { Table } from "./table";
import type { Cluster, DrainPlan, Unit } from "./types";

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
    .filter((c) => [c.name, stateOf(c), ...labelsOf(c)].some((part) => part.toLowerCase().includes(word)))
    .sort(byHealth);
  return (
    <>
      <div class="title">
        <h1>Clusters</h1>
        <Connect />
      </div>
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
              No clusters yet. Connect one with the button above, or run <code>oprc-pm create cluster NAME --url URL</code>
            </>
          ) : (
            "No cluster matches this filter."
          )}
        </Empty>
      ) : map ? (
        <FleetMap key={label} clusters={shown} label={label} />
      ) : (
        <ClusterTable rows={shown} />
      )}
    </>
  );
}

function ClusterTable({ rows }: { rows: Cluster[] }) {
  const ofShops = useSiteColumns();
  const columns = useMemo(() => [...clusterColumns.slice(0, 2), ...ofShops, ...clusterColumns.slice(2)], [ofShops]);
  return <Table label="Clusters" wraps keyOf={(c) => c.name} rows={rows} columns={columns} />;
}

const directExample = `name: edge-1
base_url: # write the URL of the cluster's CRM here, with its scheme and port
`;

/** Offers both ways to a new cluster. A join prints a token, so it stays on the command line. */
export function Connect() {
  const [open, setOpen] = useState(false);
  return (
    <div class="actions">
      <Act kind="clusters" look="main" onClick={() => setOpen(true)}>
        Connect a cluster
      </Act>
      {open && (
        <Dialog
          title="Connect a cluster"
          command="oprc-pm clusters join edge-1 --namespace oaas | kubectl --context edge-1 apply -f -"
          close={() => setOpen(false)}
          ready
          act={{ name: "Connect directly", kind: "clusters", run: async () => edit(directExample) }}
        >
          <p>A cluster in the control plane's own Kubernetes can be connected directly, by the URL of its CRM.</p>
          <p>For any other cluster, run the command below with its name and its CRM's namespace. It installs an agent there, which dials out and needs no open port.</p>
        </Dialog>
      )}
    </div>
  );
}

/** Only a change of health has a time. */
const hasSince = (c: Cluster): boolean => [c.health.status, "Offline"].includes(stateOf(c));

const capacityText = (c: Cluster): string => (c.capacity === undefined ? "" : count(c.capacity));

const clusterColumns = [
  { title: "State", kind: "state", cell: (c: Cluster) => <Mark look={lookOf(stateOf(c))} /> },
  { title: "Name", kind: "name", cell: (c: Cluster) => <Named name={c.name} href={clusterHref(c.name)} why={clusterWhy(c) || unitsText(c)} /> },
  { title: "Units", kind: "number wide", cell: (c: Cluster) => count(c.units) },
  { title: "Capacity", kind: "number wide extra", has: capacityText, cell: capacityText },
  { title: "Nodes", kind: "number wide", has: nodesText, cell: nodesText },
  { title: "Agent", kind: "class wide", has: agentText, cell: agentText },
  { title: "Window", kind: "why", has: hasWindow, cell: (c: Cluster) => <Window of={c} /> },
  { title: "Why", kind: "why", has: clusterWhy, cell: (c: Cluster) => <Why text={clusterWhy(c)} /> },
  { title: "Labels", kind: "class wide", has: (c: Cluster) => labelsOf(c).length, cell: (c: Cluster) => <Names of={labelsOf(c)} /> },
  { title: "Since", kind: "time", cell: (c: Cluster) => hasSince(c) && <Ago at={c.health.since} /> },
];

const tabs = [
  ["", "Now"],
  ["units", "Units"],
  ["yaml", "YAML"],
] as const;

const mostProblems = 5;

/** One line for each problem of a cluster. The verdicts on its classes say more than the cluster's summary of them. */
function Problems({ cluster, classes }: { cluster: Cluster; classes: ClassHere[] }) {
  const state = stateOf(cluster);
  const troubled = cluster.health.status === "Healthy" ? classes.map((c) => c.unit).filter((u) => u.verdict?.reason) : [];
  const wish = cluster.draining ? `being drained: ${counted(cluster.units, "unit")} left` : cluster.cordoned && "accepts no new units";
  const lines = [
    wish,
    troubled.length > 0 ? cluster.health.vitals?.attention : troubleOf(cluster),
    state === "Offline" && classes.length > 0 && "its classes need no uplink to serve; the table shows its last report",
    troubled.length > mostProblems && `the tab Units has ${counted(troubled.length - mostProblems, "more problem")}`,
  ].filter((line): line is string => !!line);
  if (lines.length + troubled.length === 0) return null;
  return (
    <p class={"reason each " + (state === "Healthy" ? "busy" : lookOf(state).tone)}>
      {troubled.slice(0, mostProblems).map(({ deployment_key: key, verdict }) => (
        <span key={key}>
          <strong>{key}</strong>: <Said text={verdict?.message ?? ""} />
          {verdict?.next && <>. Run <code class="whole">{verdict.next}</code></>}
        </span>
      ))}
      {lines.map((line) => (
        <span key={line}>
          <Said text={line} />.
        </span>
      ))}
    </p>
  );
}

export function ClusterPage({ name, tab }: { name: string; tab: string }) {
  const user = useStore(session);
  const all = useStore(clusters);
  const { state } = useStore(connection);
  const cluster = all.find((c) => c.name === name);
  const { value: units, error, retry } = useRead(async () => (await read<Unit[]>(clusterPath(name) + "/units")).body, [name, cluster?.units, cluster?.health.trouble?.why, useNow(10)]);
  if (!cluster) return state === "loading" ? <Loading /> : <Missing text={`There is no cluster ${name}`} list="clusters" />;
  const classes = classesOf(units?.filter((u) => u.cluster === name) ?? []);
  return (
    <>
      <div class="title">
        <Title kind="Cluster" name={name} />
        <Mark look={lookOf(stateOf(cluster))} />
        {hasSince(cluster) && <Lasting since={cluster.health.since} />}
        <ClusterActions cluster={cluster} />
      </div>
      <Problems cluster={cluster} classes={classes} />
      <Tabs label={name} tabs={tabs} chosen={tab} hrefOf={(id) => clusterHref(name, id)} />
      {tab === "" && (
        <>
          <h2>Classes here</h2>
          {error && <Failure error={error} retry={retry} />}
          {!units ? (
            !error && <Loading />
          ) : classes.length === 0 ? (
            <Empty>
              Nothing is placed here. To change that, name this cluster in a deployment's <code>target_envs</code>.
            </Empty>
          ) : (
            <ClassesHere name={name} classes={classes} isOffline={cluster.health.status === "Unhealthy"} />
          )}
          <h2>The cluster</h2>
          <ClusterFacts cluster={cluster} />
          {/* Only a role in all projects sees the events of clusters. */}
          {user && !user.projects && (
            <>
              <h2>Timeline</h2>
              <Timeline name={name} />
            </>
          )}
        </>
      )}
      {tab === "units" && <ClusterUnits name={name} />}
      {tab === "yaml" && <YamlTab name={name} get={() => readClusterYaml(name)} version={cluster.resource_version} />}
      {tabs.every(([id]) => id !== tab) && <Empty>{name} has no such page.</Empty>}
    </>
  );
}

/** Takes a cluster out of service. Only actions that move or delete units ask for confirmation. */
function ClusterActions({ cluster }: { cluster: Cluster }) {
  const { busy, error, run } = useDoing();
  const [draining, setDraining] = useState(false);
  const [labeling, setLabeling] = useState(false);
  const path = clusterPath(cluster.name);
  const held = cluster.cordoned || cluster.draining;
  const drainInstead = (click: MouseEvent): void => {
    (click.target as Element).closest("dialog")?.close();
    setDraining(true);
  };
  const inUse = (refusal: ApiError) => {
    // A drain does not change target_envs. Only the refusal says which deployments name the cluster there.
    const naming = refusal.reason === "NamedAsTarget" ? refusal.subjects : [];
    return (
      <>
        {naming.length > 0 && (
          <p class="buttons">
            {naming.map((key, i) => (
              <Edit key={key} kind="deployment" name={key} path={deploymentPath(key)} main={i === 0} named />
            ))}
          </p>
        )}
        {(naming.length === 0 || cluster.draining || cluster.units > naming.length) && (
          <>
            <p>{cluster.draining ? "The cluster is being drained." : `Drain the cluster to move its ${naming.length > 0 ? "other " : ""}deployments elsewhere.`} Delete it when it is empty.</p>
            <p>
              <Act kind="clusters" look={naming.length === 0 ? "main" : undefined} onClick={drainInstead}>
                {cluster.draining ? "See what is left…" : "Drain first…"}
              </Act>
            </p>
          </>
        )}
        <p>If the cluster is gone for good, force the deletion with this command. It forgets the units there, and does not stop them.</p>
      </>
    );
  };
  return (
    <div class="actions">
      <Lack kind="clusters" />
      {cluster.managed_by !== "config" && (
        <Act kind="clusters" onClick={() => setLabeling(true)}>
          Labels…
        </Act>
      )}
      <Act kind="clusters" look={held ? "main" : undefined} busy={busy} onClick={() => void run(() => act(path, held ? "uncordon" : "cordon"))}>
        {cluster.draining ? "Stop draining" : held ? "Uncordon" : "Cordon"}
      </Act>
      {!cluster.draining && (
        <Act kind="clusters" onClick={() => setDraining(true)}>
          Drain…
        </Act>
      )}
      <Removal kind="clusters" name={cluster.name} path={path} command={"oprc-pm delete cluster " + cluster.name} next={href(["clusters"])} inUse={inUse} />
      {error && <Failure error={error} />}
      {labeling && <LabelDialog cluster={cluster} close={() => setLabeling(false)} />}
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
                    <p>
                      <Edit kind="deployment" name={m.deployment} path={deploymentPath(m.deployment)} main={false} named />
                    </p>
                  </li>
                ))}
                {stay.length > mostMoves && <li>and {count(stay.length - mostMoves)} more</li>}
              </ul>
              <p>
                A deployment that can't leave keeps running here. If no other cluster fits, connect one that does, or make the deployment need fewer clusters: for example, remove {name} from its{" "}
                <code>target_envs</code>.
              </p>
            </>
          )}
          {value.omitted > 0 && <p class="note">This preview leaves out {counted(value.omitted, "more deployment")}.</p>}
        </>
      )}
    </Dialog>
  );
}

/** 38 deployments move: 20 to core-1, 18 to edge-2. */
function summaryOf(moves: DrainPlan["moves"]): string {
  if (moves.length === 0) return "Nothing can move yet. The cluster takes no new units, and its deployments leave as soon as they can.";
  const targets = new Map<string, number>();
  for (const target of moves.flatMap((m) => m.to)) targets.set(target, (targets.get(target) ?? 0) + 1);
  const named = [...targets].sort((a, b) => b[1] - a[1]);
  const where = named.slice(0, 6).map(([target, n]) => `${count(n)} to ${target}`);
  if (named.length > 6) where.push(`others to ${counted(named.length - 6, "more cluster")}`);
  const words = `${counted(moves.length, "deployment")} ${moves.length === 1 ? "moves" : "move"}`;
  return where.length ? `${words}: ${where.join(", ")}.` : `${words} away. No other cluster needs a new unit.`;
}
