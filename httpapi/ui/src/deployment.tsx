import { useEffect, useRef, useState } from "preact/hooks";
import { Act, Lack, Opener, Scope, useDoing } from "./actions";
import { ApiError, deploymentPath, get, read, send, words } from "./api";
import { Named, Why } from "./cells";
import { YamlTab, readYaml } from "./code";
import { DeploymentFacts } from "./deploymentfacts";
import { Edit } from "./draft";
import { whereOf } from "./eventfilter";
import { EventTable } from "./events";
import { Members, groupOf } from "./group";
import { Revisions, RollBack } from "./history";
import { Invoke } from "./invoke";
import { clusters, watchDeployment } from "./live";
import { Logs } from "./logs";
import { LostObjects } from "./losses";
import { byName } from "./names";
import { ObjectBackups } from "./objectbackups";
import { Objects } from "./objects";
import { Ago, Empty, Failure, Lasting, Mark, Missing, Said, Tabs, Title, Until, bytes, capital, commandInText, counted, isSaid, lookOf, lookOfDeployment, lookOfUnit, messageOf } from "./parts";
import { Ways } from "./plan";
import { ShipFix } from "./promote";
import { Publications } from "./publications";
import { Status, useRead } from "./read";
import { Removal } from "./remove";
import { RunningRestores } from "./restores";
import { asksForApproval } from "./rollout";
import { clusterHref, deploymentHref, href, packageHref, search } from "./route";
import { useSite } from "./site";
import { Sites } from "./sites";
import { useStore } from "./store";
import { summaryOf } from "./summary";
import { Table } from "./table";
import { Resources } from "./tree";
import type { Condition, Deployment, Plan, PlatformEvent, Summary, Unit } from "./types";
import { Versions } from "./versions";

interface Details {
  document: Deployment;
  summary: Summary;
  units: Unit[];
}

async function readDetails(key: string): Promise<Details> {
  const [document, summary, units] = await Promise.all([
    read<Deployment>(deploymentPath(key)),
    read<Summary>(deploymentPath(key) + "?view=summary"),
    read<Unit[]>(deploymentPath(key, "units")),
  ]);
  return { document: document.body, summary: summaryOf(summary.body), units: units.body.sort((a, b) => byName(a.cluster, b.cluster)) };
}

const tabs = [
  ["", "Now"],
  ["placement", "Placement"],
  ["history", "History"],
  ["events", "Events"],
  ["logs", "Logs"],
  ["objects", "Objects"],
  ["backups", "Backups"],
  ["invoke", "Invoke"],
  ["yaml", "YAML"],
] as const;

export function DeploymentPage({ name, tab }: { name: string; tab: string }) {
  const [version, setVersion] = useState(0);
  useEffect(() => watchDeployment(name, () => setVersion((n) => n + 1)), [name]);
  const reading = useRead(() => readDetails(name), [name], [version]);
  const cluster = useSite();
  const { value: details, error } = reading;
  if (error?.status === 404) return <Missing text={details ? `deployment "${name}" was deleted` : error.message} list="deployments" />;
  if (!details) return <Status of={reading} />;
  const { document, summary, units } = details;
  const homes = [...new Set(units.map((u) => u.cluster))];
  const group = groupOf(document);
  return (
    <Scope value={document}>
      <div class="title">
        <Title kind="Deployment" name={name} />
        <Mark look={lookOfDeployment(summary)} />
        <Lasting since={summary.since} />
        <a href={packageHref(document.package_name)}>
          {document.package_name}.{document.class_key}
        </a>
        {!document.deletion_requested_at && <Actions name={name} document={document} leads={tab !== "invoke" && tab !== "objects"} />}
      </div>
      <Announcer word={lookOfDeployment(summary).word} name={name} />
      <Status of={reading} />
      {group && (
        <p class="soft">
          Released as one with group {group.name}: <Members group={group} open={name} />. A pause, an approval or a rollback acts on all members.
        </p>
      )}
      <Reasons document={document} summary={summary} units={units} />
      {(!!summary.sites?.held || document.conditions?.some((c) => c.reason === "ObjectsAtStake")) && <WaysOn name={name} version={version} />}
      {!!summary.pinned_to && !document.rollout?.withdrawn && (
        <div class="progress more">
          <span class="note">
            Pinned to revision {summary.pinned_to}: it was rolled back, and ignores changes to {document.rollout?.pinned_class && "the class and "}the functions in its package until you ship the fix.
          </span>
          <ShipFix summary={summary} />
        </div>
      )}
      {document.rollout_status?.phase === "RolledBack" && (
        <p class="note">{document.rollout_status.return ? "A rollback to the good revision follows." : "There is no good revision to go back to."}</p>
      )}
      {isPaused(document) && <p class="note">Paused: no more clusters are updated until you resume the rollout.</p>}
      <Tabs label={name} tabs={tabs} chosen={tab} hrefOf={(id) => deploymentHref(name, id) + search({ cluster })} />
      {tab === "" && <Now document={document} said={summary.why ?? ""} units={units} version={version} />}
      {tab === "placement" && <Placement name={name} document={document} version={version} />}
      {tab === "history" && <Revisions document={document} />}
      {tab === "events" && <DeploymentEvents name={name} version={version} />}
      {tab === "logs" && <Logs name={name} clusters={homes} />}
      {tab === "objects" && <Objects document={document} clusters={homes} />}
      {tab === "backups" && <ObjectBackups document={document} clusters={homes} />}
      {tab === "invoke" && <Invoke document={document} clusters={homes} />}
      {tab === "yaml" && !document.functions?.length && (
        <p class="soft">
          This is the stored document. Its list <code>functions</code> is empty, so it runs the functions of package <a href={packageHref(document.package_name)}>{document.package_name}</a>.
        </p>
      )}
      {tab === "yaml" && <YamlTab name={name} get={() => readYaml(deploymentPath(name))} version={document.generation} />}
      {tabs.every(([id]) => id !== tab) && <Empty>{name} has no such page.</Empty>}
    </Scope>
  );
}

/** The pause of any member holds its group. */
const isPaused = ({ rollout, rollout_status }: Deployment): boolean => !!rollout?.paused || (!!rollout?.group && rollout_status?.cause === "Paused");

/** Pauses or resumes the deployment as it is shown. A change of its status doesn't count, so that only costs another attempt. */
async function changeAsShown(shown: Deployment, action: string): Promise<void> {
  for (let version = shown.resource_version, attempt = 1; ; attempt++) {
    try {
      return void (await send(deploymentPath(shown.key, action), { method: "POST", headers: { "If-Match": `"${version}"` } }));
    } catch (error) {
      if (words(error).status !== 412 || attempt === 10) throw error;
      const now = await get<Deployment>(deploymentPath(shown.key));
      if (now.generation !== shown.generation) throw new ApiError("Somebody changed this in the meantime, so your change was not made. The page shows the current state.", 412);
      version = now.resource_version;
    }
  }
}

/**
 * The buttons of a deployment. Pause and resume need no confirmation, since each undoes the other.
 * leads is false if the open tab has a main button of its own.
 */
function Actions({ name, document, leads }: { name: string; document: Deployment; leads: boolean }) {
  const { busy, error, run } = useDoing();
  const paused = isPaused(document);
  const grouped = !!document.rollout?.group;
  const failed = document.rollout_status?.phase === "Failed" || document.rollout_status?.reason === "ClustersLost";
  const canReturn = (document.rollout_status?.revision ?? 0) > 1;
  const offersReturn = failed && canReturn && !paused;
  const differs = document.rollout_status?.reason === "ClustersDiffer";
  const act = (action: string) => () => void run(() => changeAsShown(document, action));
  return (
    <div class="actions">
      <Lack kind="deployments" />
      <Edit kind="deployment" name={name} path={deploymentPath(name)} main={leads && !paused && !offersReturn && !asksForApproval(document.rollout_status?.reason)} />
      {(failed || differs) && !paused && (
        <Act kind="deployments" busy={busy} onClick={act("resume")}>
          {differs ? "Roll out the recorded version" : "Try again"}
          {grouped && " for the group"}
        </Act>
      )}
      <Act kind="deployments" look={leads && paused ? "main" : undefined} busy={busy} onClick={act(paused ? "resume" : "pause")}>
        {`${paused ? "Resume" : "Pause"} ${grouped ? "group" : "rollout"}`}
      </Act>
      {canReturn && (
        <Opener kind="deployments" look={leads && offersReturn ? "main" : undefined} dialog={(close) => <RollBack document={document} revision={0} close={close} />}>
          {grouped ? "Roll back group…" : "Roll back…"}
        </Opener>
      )}
      <Removal kind="deployments" name={name} path={deploymentPath(name)} command={"oprc-pm delete deployment " + name} next="" />
      {error && <Failure error={error} />}
    </div>
  );
}

/** Tells screen readers when the state of what is open changes, and only then. */
function Announcer({ word, name }: { word: string; name: string }) {
  const before = useRef(word);
  const [text, setText] = useState("");
  useEffect(() => {
    if (before.current !== word) setText(`${name}: ${word}`);
    before.current = word;
  }, [word]);
  return (
    <div class="unseen" aria-live="polite">
      {text}
    </div>
  );
}

/** A summary joins the cause of a rollback and the messages of conditions. This gives each a line again. */
function problemsOf({ why = "", rolled_back: back }: Summary, document: Deployment): string[] {
  const ends = [back?.cause, ...(document.conditions ?? []).filter((c) => c.status === "False").map((c) => c.message)];
  return ends.reduce<string>((text, end) => (end ? text.split(end + "; ").join(end + "\n") : text), why).split("\n");
}

/** The reason for the state, and the time of the next retry. */
function Reasons({ document, summary, units }: { document: Deployment; summary: Summary; units: Unit[] }) {
  if (!summary.why) return null;
  const next = units.map((u) => u.next_retry_at ?? "").filter(Boolean).sort()[0];
  return (
    <p class={"reason each " + lookOfDeployment(summary).tone}>
      {problemsOf(summary, document).map((problem) => (
        <span key={problem}>
          <Said text={sentence(problem)} />
        </span>
      ))}
      {next && (
        <span>
          Next try <Until at={next} />.
        </span>
      )}
    </p>
  );
}

const usePlan = (name: string, version: number) => useRead(() => get<Plan>(deploymentPath(name, "plan")), [name], [version]);

/** What can be done about a change that waits for objects. */
function WaysOn({ name, version }: { name: string; version: number }) {
  return <Ways of={usePlan(name, version).value?.ways} />;
}

/** A full stop after a command would be pasted with it. */
const sentence = (text: string): string => (/[.!?]$/.test(text) || commandInText.test(text) ? text : text + ".");

/** Where the objects are, and what ends them. */
function ObjectPlaces({ document }: { document: Deployment }) {
  const persistent = document.conditions?.find((c) => c.type === "Persistent");
  const places = document.status?.object_places;
  if (document.status?.sites) return <p class="soft">Each site has its own objects, {document.volume_claim ? `on claim ${document.volume_claim} or, after a restore, ${document.volume_claim}-b` : "in memory"}.</p>;
  if (persistent?.status === "True") return <p class="soft">{capital(persistent.message ?? "")}. The claim outlives the pods and the deployment.</p>;
  if (persistent?.status === "False") return <p class="note">The class is persistent, but {persistent.message}</p>;
  if (!places) return null;
  const verified = places === 1 || document.conditions?.some((c) => c.type === "Replicated" && c.status === "True");
  return (
    <p class="soft">
      Objects are in memory, in {counted(places, "data grid")}
      {verified ? "" : " (not verified)"}. They are lost when the last pod that holds them stops.
    </p>
  );
}

/** The last backup of the objects. */
function LastBackup({ document }: { document: Deployment }) {
  if (document.backup ? document.backup.enabled === false : !document.backup_status?.by_default) return null;
  const last = document.backup_status;
  const state = document.conditions?.find((c) => c.type === "BackedUp");
  const troubled = state?.status === "False" || state?.reason === "ObjectBackupPinned";
  return (
    <p class={troubled ? "note" : "soft"}>
      {last?.at ? (
        <>
          Last backup: {last.clusters > 1 && `${last.clusters - (last.missing ?? 0)} of ${last.clusters} clusters, the oldest `}
          <Ago at={last.at} /> ago, {counted(last.objects, "object")}, {bytes(last.size)}.
        </>
      ) : (
        "There is no backup yet."
      )}
      {troubled && ` ${capital(sentence(state.message ?? ""))}`}
    </p>
  );
}

function Now({ document, said, units, version }: { document: Deployment; said: string; units: Unit[]; version: number }) {
  const known = useStore(clusters);
  const trouble = (name: string): string => {
    const status = known.find((c) => c.name === name)?.health.status;
    return !status || status === "Healthy" ? "" : status;
  };
  const sites = document.status?.sites;
  const versions = <Versions document={document} units={units} />;
  return (
    <>
      <LostObjects document={document} units={units} />
      <RunningRestores document={document} />
      <Publications document={document} />
      <LastBackup document={document} />
      {sites && <Sites of={sites}>{versions}</Sites>}
      <Resources path={deploymentPath(document.key)} versions={[version, known]} said={said} drawn={!!sites} />
      {!sites && new Set(units.map((u) => u.cluster)).size > 1 && versions}
      <DeploymentFacts document={document} units={units} />
      <h2>{sites ? "Objects" : "Units"}</h2>
      <ObjectPlaces document={document} />
      {units.length === 0 ? (
        <Empty>
          Not running in any cluster. <a href={deploymentHref(document.key, "placement")}>See why</a>
        </Empty>
      ) : sites ? null : (
        <Table
          label="Units"
          wraps
          keyOf={(u) => u.cluster + "/" + u.id}
          rows={units}
          columns={[
            { title: "State", kind: "state", cell: (u: Unit) => <Mark look={lookOfUnit(u)} /> },
            {
              title: "Cluster",
              kind: "name",
              cell: (u: Unit) => (
                <>
                  <a href={clusterHref(u.cluster)} title={u.cluster}>
                    {u.cluster}
                  </a>
                  {trouble(u.cluster) && <span class="warn"> {trouble(u.cluster)}</span>}
                  <span class="below">
                    <Said text={messageOf(u)} />
                  </span>
                </>
              ),
            },
            { title: "Revision", kind: "number wide", cell: (u: Unit) => u.revision },
            { title: "Message", kind: "why", has: messageOf, cell: (u: Unit) => <Why text={messageOf(u)} /> },
            { title: "Next try", kind: "number wide", has: (u: Unit) => u.next_retry_at, cell: (u: Unit) => <Until at={u.next_retry_at} /> },
            { title: "Since", kind: "time", cell: (u: Unit) => <Ago at={u.last_transition_time} /> },
          ]}
        />
      )}
      <Conditions of={document.conditions ?? []} said={said} />
    </>
  );
}

/** The conditions are folded while all of them are true, or while the top of the page explains the state. */
function Conditions({ of, said }: { of: Condition[]; said: string }) {
  const well = of.length > 0 && of.every((c) => c.status === "True");
  return (
    <details class="conditions" open={!well && !of.some((c) => isSaid(c.message, said))}>
      <summary>
        <h2>Conditions</h2> {well && "All are true"}
      </summary>
      <Table
        label="Conditions"
        wraps
        keyOf={(c) => c.type}
        rows={of}
        columns={[
          { title: "Status", kind: "state", cell: (c) => <Mark look={lookOf(c.status)} /> },
          {
            title: "Condition",
            kind: "name",
            cell: (c) => (
              <>
                {c.type}
                <span class="below">
                  <Said text={c.message || c.reason} />
                </span>
              </>
            ),
          },
          {
            title: "Message",
            kind: "why",
            cell: (c) => (
              <span title={`${c.reason}: ${c.message ?? ""}`}>
                <Said text={c.message || c.reason} />
              </span>
            ),
          },
          { title: "Since", kind: "time", cell: (c) => <Ago at={c.last_transition_time} /> },
        ]}
      />
    </details>
  );
}

interface Place {
  cluster: string;
  chosen: boolean;
  reasons: string[];
}

const firstPlaces = 50;

function Placement({ name, document, version }: { name: string; document: Deployment; version: number }) {
  const reading = usePlan(name, version);
  const plan = reading.value;
  const [all, setAll] = useState(false);
  if (!plan) return <Status of={reading} />;
  const places = placesOf(plan, document);
  const shown = all ? places : places.slice(0, firstPlaces);
  return (
    <>
      <Status of={reading} />
      {[plan.message, plan.shortfall].filter(Boolean).map((text) => (
        <p class="note" key={text}>
          {text}
        </p>
      ))}
      {places.length === 0 ? (
        <Empty>
          There are no clusters to choose from. <a href={href(["clusters"])}>Connect one</a>
        </Empty>
      ) : (
        <table aria-label="Placement" class="tall">
          <thead>
            <tr>
              <th scope="col" class="state">Chosen</th>
              <th scope="col" class="name">Cluster</th>
              <th scope="col" class="why">Reasons</th>
            </tr>
          </thead>
          <tbody>
            {shown.map((p) => (
              <tr key={p.cluster}>
                <td class="state">{p.chosen ? <Mark look={{ word: "Yes", sign: "check", tone: "good" }} /> : <span class="soft">No</span>}</td>
                <td class="name last">
                  <Named name={p.cluster} href={clusterHref(p.cluster)} why={p.reasons.join("; ")} />
                </td>
                <td class="why">
                  {p.reasons.map((reason, i) => (
                    <div key={i}>
                      <Said text={reason} />
                    </div>
                  ))}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {shown.length < places.length && (
        <p class="more">
          <button type="button" onClick={() => setAll(true)}>
            Show all {places.length} clusters
          </button>
        </p>
      )}
    </>
  );
}

/** Every cluster with all that speaks for and against it; those that were chosen come first. */
function placesOf(plan: Plan, document: Deployment): Place[] {
  const placed = new Map((document.placed_on ?? plan.placed_on ?? []).map((p) => [p.cluster, p.for ?? ""]));
  const avoided = new Map((document.avoided_clusters ?? []).map((a) => [a.cluster, a]));
  const verdicts = new Map((plan.verdicts ?? []).map((v) => [v.cluster, v]));
  const names = [...new Set([...placed.keys(), ...avoided.keys(), ...verdicts.keys()])];
  return names
    .map((cluster) => {
      const reasons = [...(verdicts.get(cluster)?.reasons ?? [])];
      const stands = placed.get(cluster);
      if (stands && !reasons.some((r) => r.includes(stands))) reasons.unshift("stands in for " + stands);
      const left = avoided.get(cluster);
      if (left) reasons.push(`the deployment left this cluster at ${left.since}${left.message ? ": " + left.message : ""}`);
      return { cluster, chosen: document.status?.sites ? !!verdicts.get(cluster)?.selected : placed.has(cluster), reasons };
    })
    .sort((a, b) => Number(b.chosen) - Number(a.chosen) || byName(a.cluster, b.cluster));
}

function DeploymentEvents({ name, version }: { name: string; version: number }) {
  const reading = useRead(async () => (await get<PlatformEvent[]>(deploymentPath(name, "events?limit=500"))).reverse(), [name], [version]);
  const cluster = useSite();
  const { value } = reading;
  if (!value) return <Status of={reading} />;
  const shown = value.filter((e) => !cluster || whereOf(e).length === 0 || whereOf(e).includes(cluster));
  return (
    <>
      <Status of={reading} />
      {shown.length < value.length && (
        <p class="soft">
          Events of clusters other than {cluster} are hidden. <a href={deploymentHref(name, "events")}>Show all</a>
        </p>
      )}
      {shown.length === 0 ? <Empty>This deployment has no events.</Empty> : <EventTable events={shown} about={false} />}
    </>
  );
}
