import { useMemo } from "preact/hooks";
import { Act, Lack, Opener, useDoing } from "./actions";
import { type ApiError, deploymentPath, get, post } from "./api";
import { Named, Names, Why } from "./cells";
import { type ClassHere, ClassesHere, classesOf } from "./classeshere";
import { ClusterFacts, ClusterUnits, Timeline, Window, agentText, clusterPath, hasWindow, labelsOf, nodesText, readClusterYaml } from "./clusterdetails";
import { YamlTab } from "./code";
import { Dialog } from "./confirm";
import { stateOf, troubleOf } from "./disks";
import { Edit, edit } from "./draft";
import { Drain } from "./drain";
import { says, splitTerm, termsOf } from "./filter";
import { LabelDialog } from "./labels";
import { clusters, connection, session } from "./live";
import { Recover } from "./losses";
import { FleetMap, GroupBy, byHealth, clusterWhy, unitsText } from "./map";
import { Ago, Empty, Failure, Lasting, Loading, Mark, Missing, Said, Tabs, Title, count, counted, lookOf } from "./parts";
import { Status, useRead } from "./read";
import { Removal } from "./remove";
import { clusterHref, href, replace, route } from "./route";
import { useSiteColumns } from "./sitecolumns";
import { useNow, useStore } from "./store";
import { Table } from "./table";
import type { Cluster, Unit } from "./types";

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
  const words = termsOf(filter).map((term) => splitTerm(term, ["cluster", "is"])[1]);
  const shown = all.filter((c) => words.every((word) => fits(c, word))).sort(byHealth);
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

/** Whether a word is among those that the pages show for a cluster. "healthy" must not find the unhealthy ones. */
function fits(c: Cluster, word: string): boolean {
  const states = [stateOf(c), c.health.status, agentText(c), c.cordoned && "cordoned", c.draining && "draining", clusterWhy(c)];
  return says(word, c.name, ...labelsOf(c)) || says(" " + word, " " + states.filter(Boolean).join(" "));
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
  const dialog = (close: () => void) => (
    <Dialog
      title="Connect a cluster"
      command="oprc-pm clusters join edge-1 --namespace oaas | kubectl --context edge-1 apply -f -"
      close={close}
      buttons={() => (
        <Act kind="clusters" look="main" onClick={() => edit(directExample)}>
          Connect directly
        </Act>
      )}
    >
      <p>A cluster in the control plane's own Kubernetes can be connected directly, by the URL of its CRM.</p>
      <p>For any other cluster, run the command below with its name and its CRM's namespace. It installs an agent there, which dials out and needs no open port.</p>
    </Dialog>
  );
  return (
    <div class="actions">
      <Opener kind="clusters" look="main" dialog={dialog}>
        Connect a cluster
      </Opener>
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
      {troubled.slice(0, mostProblems).map((unit) => (
        <span key={unit.deployment_key}>
          <strong>{unit.deployment_key}</strong>: <Said text={unit.verdict?.message ?? ""} />
          {unit.verdict?.next && <>. Run <code class="whole">{unit.verdict.next}</code></>} <Recover unit={unit} />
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
  const reading = useRead(() => get<Unit[]>(clusterPath(name) + "/units"), [name], [cluster?.units, cluster?.health.trouble?.why, useNow(10)]);
  const units = reading.value;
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
          <Status of={reading} />
          {!units ? null : classes.length === 0 ? (
            <Empty>
              Nothing is placed here. To change that,{" "}
              {cluster.draining ? "choose Stop draining" : cluster.cordoned ? "choose Uncordon" : <>name this cluster in a deployment's <code>target_envs</code></>}.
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
  const path = clusterPath(cluster.name);
  const held = cluster.cordoned || cluster.draining;
  const drain = (close: () => void) => <Drain name={cluster.name} close={close} />;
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
              <Opener kind="clusters" look={naming.length === 0 ? "main" : undefined} dialog={drain}>
                {cluster.draining ? "See what is left…" : "Drain first…"}
              </Opener>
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
        <Opener kind="clusters" dialog={(close) => <LabelDialog cluster={cluster} close={close} />}>
          Labels…
        </Opener>
      )}
      <Act kind="clusters" look={held ? "main" : undefined} busy={busy} onClick={() => void run(() => post(path + (held ? "/uncordon" : "/cordon")))}>
        {cluster.draining ? "Stop draining" : held ? "Uncordon" : "Cordon"}
      </Act>
      {!cluster.draining && (
        <Opener kind="clusters" dialog={drain}>
          Drain…
        </Opener>
      )}
      <Removal kind="clusters" name={cluster.name} path={path} command={"oprc-pm delete cluster " + cluster.name} next={href(["clusters"])} inUse={inUse} />
      {error && <Failure error={error} />}
    </div>
  );
}
