import { useEffect } from "preact/hooks";
import { get, read } from "./api";
import { Named, Why } from "./cells";
import { asYaml } from "./code";
import { Disk, clockText } from "./disks";
import { whereOf } from "./eventfilter";
import { EventTable } from "./events";
import { events, fresh, readClustersSoon } from "./live";
import { unitsText } from "./map";
import { byName } from "./names";
import { Ago, Empty, Facts, Mark, Moment, Until, lookOfUnit, messageOf } from "./parts";
import { Status, useRead } from "./read";
import { deploymentHref, href, search } from "./route";
import { useNow, useStore } from "./store";
import { Table } from "./table";
import type { Cluster, PlatformEvent, Unit } from "./types";

// What oprc-pm describe cluster prints, for a cluster's page.

export const clusterPath = (name: string): string => "/api/v1/clusters/" + encodeURIComponent(name);

/** Lists the labels as KEY=VALUE, in the order of their keys. */
export const labelsOf = (c: Cluster): string[] => Object.entries(c.labels ?? {}).sort(([a], [b]) => byName(a, b)).map((l) => l.join("="));

export const nodesText = ({ health: h }: Cluster): string => (h.node_count == null ? "" : `${h.ready_nodes ?? "?"} of ${h.node_count}`);

/** Whether a cluster's agent is connected, or "" if it has none. */
export const agentText = ({ health: { agent } }: Cluster): string => (!agent ? "" : agent.connected ? "connected" : agent.revoked ? "revoked" : agent.since ? "offline" : "never connected");

export const hasWindow = (c: Cluster): boolean => !!c.window && c.window.trim().toLowerCase() !== "always";

export const isFrozen = (c: Cluster): boolean => hasWindow(c) && !c.next_window;

/** When the first window of some clusters opens. */
export function NextWindow({ of }: { of: Cluster[] }) {
  const [first] = of.flatMap((c) => c.next_window?.opens ?? []).sort((a, b) => Date.parse(a) - Date.parse(b));
  if (!first) return null;
  return (
    <>
      <Until at={first} />, at <Moment at={first} />
    </>
  );
}

/** A cluster's window, and when it next opens or closes. */
export function Window({ of: c }: { of: Cluster }) {
  const now = useNow(10);
  const { opens, closes } = c.next_window ?? {};
  const isOver = closes !== undefined && Date.parse(closes) <= now;
  useEffect(() => void (isOver && readClustersSoon()), [isOver, now]); // no change announces the next period
  if (!hasWindow(c)) return null;
  if (!c.next_window) return <>never (frozen{c.previous_window && `; before that ${c.previous_window}`})</>;
  const isOpen = !opens || Date.parse(opens) <= now;
  return (
    <>
      {c.window}{" "}
      <span class="soft">
        {!isOpen ? <>(opens <Until at={opens} />)</> : closes ? <>(open, closes <Until at={closes} />)</> : "(open)"}
      </span>
    </>
  );
}

/** Whether some class of a site would not start after a power cut without its uplink. */
export const needsUplink = ({ health: { offline_start: start } }: Cluster): boolean => !!(start?.obstacles?.length || start?.units);

function loadText({ units, capacity, cpu, memory }: NonNullable<Cluster["health"]["load"]> = {}): string {
  const share = (name: string, n?: number) => n !== undefined && `${name} ${Math.round(100 * n)} %`;
  const held = units !== undefined && unitsText({ units, capacity });
  return [held, share("CPU", cpu), share("memory", memory)].filter(Boolean).join(", ");
}

/** What the circuit breaker does while it is not closed. */
const circuits: Record<string, string> = { open: "paused after failures", half_open: "being tried again" };

/** The settings of a cluster, and what its CRM last reported. */
export function ClusterFacts({ cluster: c }: { cluster: Cluster }) {
  const h = c.health;
  // The page hears only of changes of health, so it must ask for the time of the latest probe.
  const latest = useRead(() => fresh<Cluster["health"]>(clusterPath(c.name) + "/health").then((answer) => answer.body), [c.name], [h.status, useNow(10)]);
  const seen = latest.value ?? (latest.error && h);
  const vitals = (latest.value ?? h).vitals;
  return (
    <Facts
      of={[
        ["Agent", agentText(c)],
        [h.agent?.connected ? "Connected" : "Went offline", h.agent?.since && <Moment at={h.agent.since} />],
        ["Version of its agent", h.agent?.version, "long"],
        ["Window", hasWindow(c) && <Window of={c} />, "long"],
        ["Starts offline", h.offline_start && (needsUplink(c) ? <>no; for the steps, run <code>oprc-pm describe cluster {c.name}</code></> : "yes"), "long"],
        ["Fullest disk", h.agent && <Disk vitals={vitals} />, "long"],
        ["Clock", vitals && clockText(vitals)],
        ["URL", !h.agent && c.base_url && <code class="whole">{c.base_url}</code>, "long"],
        ["Protocol", c.protocol],
        ["Version of its Class Runtime Manager (CRM)", h.crm_version, "long"],
        ["Nodes ready", nodesText(c)],
        ["Units", unitsText(c)],
        ["Load", loadText(h.load)],
        ["Availability, as its CRM assumes", h.availability != null && `${Number((100 * h.availability).toPrecision(6))} %`],
        ["Last seen", seen && (Date.parse(seen.last_seen ?? "") > 0 ? <Moment at={seen.last_seen!} /> : "never")],
        ["Reason", h.reason],
        ["Calls to the CRM", circuits[h.circuit ?? ""]],
        ["Labels", labelsOf(c).join(", ")],
        ["Environments", c.environments?.join(", ")],
        ["Weight", c.weight?.toString()],
        ["Managed by", c.managed_by],
        ["Name in CRM", h.cluster_name !== c.name && h.cluster_name],
      ]}
    />
  );
}

const mostEvents = 30;

/** The newest events of a cluster, and of the deployments there. */
export function Timeline({ name }: { name: string }) {
  const newest = useStore(events).find((e) => whereOf(e).includes(name))?.sequence;
  const reading = useRead(async () => (await get<PlatformEvent[]>(`/api/v1/events${search({ cluster: name, limit: String(mostEvents) })}`)).reverse(), [name], [newest]);
  const { value } = reading;
  if (!value) return <Status of={reading} />;
  if (value.length === 0) return <Empty>This cluster has no events.</Empty>;
  return (
    <>
      <Status of={reading} />
      <EventTable events={value} site={name} />
      <p class="more">
        <a href={href(["events"], { q: "cluster:" + name })}>All events of {name}</a>
      </p>
    </>
  );
}

const unitColumns = [
  { title: "State", kind: "state", cell: (u: Unit) => <Mark look={lookOfUnit(u)} /> },
  { title: "Deployment", kind: "name", cell: (u: Unit) => <Named name={u.deployment_key} href={deploymentHref(u.deployment_key)} why={messageOf(u)} /> },
  { title: "Unit", kind: "class wide", cell: (u: Unit) => <span title={u.id}>{u.id}</span> },
  { title: "Revision", kind: "number wide", cell: (u: Unit) => u.revision },
  { title: "Message", kind: "why", has: messageOf, cell: (u: Unit) => <Why text={messageOf(u)} /> },
  { title: "Since", kind: "time", cell: (u: Unit) => <Ago at={u.last_transition_time} /> },
];

/** The units in a cluster. The stream has none of them here, so the clock reads them again. */
export function ClusterUnits({ name }: { name: string }) {
  const reading = useRead(() => read<Unit[]>(clusterPath(name) + "/units"), [name], [useNow(10)]);
  const { value } = reading;
  return (
    <>
      <Status of={reading} />
      {!value ? null : value.body.length === 0 ? <Empty>No unit runs here.</Empty> : <Table label="Units" wraps keyOf={(u) => u.deployment_key + "/" + u.id} rows={[...value.body].sort((a, b) => byName(a.deployment_key, b.deployment_key))} columns={unitColumns} />}
      {value?.next && (
        <p class="more soft">
          These are the first units. For all of them, run <code>oprc-pm describe cluster {name}</code>
        </p>
      )}
    </>
  );
}

/** The fields of a cluster that the control plane writes. */
const observed = ["health", "units", "previous_window", "resource_version", "generation", "created_at", "updated_at"];

/** The settings of a cluster as YAML. */
export async function readClusterYaml(name: string): Promise<string> {
  const { body } = await read<object>(clusterPath(name));
  return asYaml(Object.fromEntries(Object.entries(body).filter(([field]) => !observed.includes(field))));
}
