import { useEffect } from "preact/hooks";
import { Lack, Opener } from "./actions";
import { get, post } from "./api";
import { Backups } from "./backups";
import { Why } from "./cells";
import { Confirm, type Preview } from "./confirm";
import { EventTable } from "./events";
import { controlPlane, events, pollSoon, session } from "./live";
import { byName } from "./names";
import { Empty, Mark, Said, count, counted, lookOf, span } from "./parts";
import { Status } from "./read";
import { useStore } from "./store";
import { Table } from "./table";
import { LastHour } from "./trends";
import type { ControlPlane, Server } from "./types";

const mostTold = 5;

export function ControlPlanePage() {
  const plane = useStore(controlPlane);
  const projects = useStore(session)?.projects;
  const told = useStore(events).filter((e) => e.kind === "node" && e.type !== "Normal");
  useEffect(pollSoon, []);
  if (projects)
    return (
      <>
        <h1>Control plane</h1>
        <Empty>You need a role in all projects to see servers and backups. You have roles in {projects.join(", ")}.</Empty>
      </>
    );
  return (
    <>
      <h1>Control plane</h1>
      <Status of={plane} />
      {plane.value && <Servers plane={plane.value} />}
      {told.length > 0 && (
        <>
          <h2>Latest warnings</h2>
          <EventTable events={told.slice(0, mostTold)} />
        </>
      )}
      <Backups />
      <LastHour />
    </>
  );
}

/** 3 of 3 healthy, tolerates 1 failure. */
export function serversText(plane: ControlPlane): string {
  const healthy = plane.servers.filter((s) => s.healthy).length;
  const tolerance = plane.failure_tolerance <= 0 ? "no redundancy" : `tolerates ${counted(plane.failure_tolerance, "failure")}`;
  return `${count(healthy)} of ${count(plane.servers.length)} healthy, ${tolerance}`;
}

function Servers({ plane }: { plane: ControlPlane }) {
  const leader = plane.servers.find((s) => s.role === "leader");
  // Over a shared etcd no node votes, so there is nobody to choose.
  const movable = (s: Server): boolean => leader !== undefined && s !== leader && s.voter && s.healthy;
  return (
    <>
      <p class={"reason " + (!plane.healthy ? "bad" : plane.failure_tolerance > 0 ? "good" : "busy")}>
        <span>{serversText(plane)}</span> <Lack kind="nodes" />
      </p>
      {plane.warnings?.map((text) => (
        <p class="note" key={text}>
          <Said text={text} />
        </p>
      ))}
      <Table
        label="Servers"
        wraps
        keyOf={(s) => s.id}
        rows={[...plane.servers].sort((a, b) => byName(a.name, b.name))}
        columns={[
          { title: "State", kind: "state", cell: (s) => <Mark look={lookOf(s.healthy ? "Healthy" : "Unhealthy")} /> },
          {
            title: "Name",
            kind: "name last",
            cell: (s) => (
              <>
                {s.name || s.id}
                <span class="below">{[roleText(s, plane), s.version, s.reason || lagText(s)].filter(Boolean).join(", ")}</span>
              </>
            ),
          },
          { title: "Role", kind: "number wide", cell: (s) => roleText(s, plane) },
          { title: "Version", kind: "class wide", cell: (s) => s.version },
          { title: "Last contact", kind: "number wide extra", has: contactText, cell: contactText },
          { title: "Details", kind: "why", cell: (s) => <Why text={s.reason || lagText(s) || (s.alive ? "Its data is in sync" : "")} /> },
          {
            title: "",
            kind: "act",
            has: movable,
            cell: (s) =>
              movable(s) && (
                <Opener kind="nodes" about={s.name || s.id} dialog={(close) => <Transfer id={s.id} name={s.name || s.id} close={close} />}>
                  Make leader…
                </Opener>
              ),
          },
        ]}
      />
    </>
  );
}

/** Over etcd, no node votes. */
function roleText(s: Server, plane: ControlPlane): string {
  if (!s.voter && plane.voters > 0) return "no vote";
  return s.alive ? s.role : "";
}

const lagText = (s: Server): string => (s.lag > 0 ? counted(s.lag, "change") + " behind" : "");

function contactText(s: Server): string {
  if (s.role === "leader" && s.alive) return "";
  return s.last_contact_ms < 0 ? "unknown" : s.last_contact_ms < 1000 ? `${s.last_contact_ms} ms` : span(s.last_contact_ms);
}

/** The leader and the server with an id, as they are now. The server refuses if another node leads by the time of the click. */
async function previewTransfer(id: string): Promise<Preview<{ from: Server | undefined; to: Server | undefined }>> {
  const { servers } = await get<ControlPlane>("/api/v1/cluster/health");
  const [from, to] = [servers.find((s) => s.role === "leader"), servers.find((s) => s.id === id)];
  return { shown: { from, to }, confirm: () => post("/api/v1/cluster/transfer-leader", { to: id, from: from?.id }) };
}

function Transfer({ id, name, close }: { id: string; name: string; close: () => void }) {
  const title = `Make ${name} the leader`;
  return (
    <Confirm title={title} command={"oprc-pm cluster transfer-leader " + name} kind="nodes" close={close} preview={() => previewTransfer(id)} action={({ from, to }) => (from && to && from !== to ? { name: title } : null)} done={pollSoon}>
      {({ from, to }) =>
        !from || !to || from === to ? (
          <p class="note">{!from ? "No node leads now." : to ? `${name} leads already.` : `${name} has left the control plane.`}</p>
        ) : (
          <p>
            {name} takes over from {from.name || from.id}
            {to.lag > 0 ? `, once it has the ${counted(to.lag, "change")} that it lacks` : ""}. Writes wait until then, mostly for less than a second. Nothing that runs in a cluster is touched.
          </p>
        )
      }
    </Confirm>
  );
}
