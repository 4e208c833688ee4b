import type { ComponentChildren } from "preact";
import { Next } from "./cells";
import { isFrozen, labelsOf } from "./clusterdetails";
import { Connect } from "./clusters";
import { serversText } from "./controlplane";
import { useDay } from "./day";
import { stateOf, troubleOf } from "./disks";
import { New } from "./draft";
import { worstFirst } from "./filter";
import { releaseOf } from "./group";
import { LastDay } from "./lastday";
import { clusters, connection, controlPlane, deployments, isStale, platform, session } from "./live";
import { FleetMap, GroupBy } from "./map";
import { byName, grouped } from "./names";
import { Ago, Empty, Loading, type Look, Mark, Said, Sign, count, counted, lookOf, lookOfDeployment, stateLooks } from "./parts";
import type { Loaded } from "./read";
import { Approve } from "./rollout";
import { clusterHref, deploymentHref, filterHref, href, replace, route } from "./route";
import { useStore } from "./store";
import { Table } from "./table";
import type { Cluster, ControlPlane, Group, Platform, State, Summary } from "./types";

/** Something that needs a person. */
interface Need {
  id: string;
  kind: "Deployment" | "Group" | "Cluster" | "Server" | "Control plane";
  look: Look;
  name: string;
  href: string;
  why: string;
  /** What to do, unless why says it. */
  next?: ComponentChildren;
  /** What else is so, if that is another matter. */
  besides?: string | undefined;
  since?: string | undefined;
  /** The revision that waits for an approval, and a deployment that has it. */
  approves?: { key: string; group: Group | undefined; revision: number } | undefined;
}

/** The rows for each kind are limited, so that a hundred lost clusters don't hide a failed deployment. */
const mostNeeds = 6;

const afterRollback = "Fix the cause, and choose Ship the fix on its page. Until then, the earlier version stays.";

/** The summary of a rollback goes on with other matters after its cause. They get a line of their own. */
function reasonOf({ why = "", rolled_back: back }: Summary): Pick<Need, "why" | "next" | "besides"> {
  if (!back) return { why };
  const at = back.cause ? why.indexOf(back.cause + "; ") : -1;
  if (at < 0) return { why, next: afterRollback };
  const end = at + back.cause.length;
  return { why: why.slice(0, end), next: afterRollback, besides: why.slice(end + 2) };
}

/** Unconfirmed deployments are left out, because their unreachable cluster has its own row. */
function deploymentNeeds(all: Summary[], clusters: Cluster[]): Need[] {
  const known = new Set(clusters.map((c) => c.name));
  const troubled = all.filter((d) => d.state === "down" || d.state === "degraded" || (d.state === "unconfirmed" && !d.sites && d.clusters.some((c) => !known.has(c)))).sort(worstFirst);
  const groups = grouped(all.filter((d) => d.group).sort((a, b) => byName(a.key, b.key)), releaseOf);
  return troubled.flatMap((d): Need[] => {
    const members = groups.get(releaseOf(d)) ?? [d];
    const group = d.group ? { name: d.group, members: members.map((m) => m.key) } : undefined;
    // Members that tell the same have one row, and a group has one approval.
    const alike = members.filter((m) => m.state === d.state && m.why === d.why);
    if (alike[0] !== d) return [];
    const approves = members.find((m) => m.awaits_approval) === d ? { key: d.key, group, revision: d.revision ?? 0 } : undefined;
    const need: Need = { id: "d/" + d.key, kind: "Deployment", look: lookOfDeployment(d), name: d.key, href: deploymentHref(d.key), ...reasonOf(d), since: d.since, approves };
    return [alike.length > 1 ? { ...need, kind: "Group", name: `${d.group} (${alike.map((m) => m.key).join(", ")})` } : need];
  });
}

/** The clusters that answer, and where some class does not work. Each has one row, with the causes that the summaries know. */
function siteNeeds(all: Cluster[], deployments: Summary[]): Need[] {
  const failures = deployments.flatMap((d) => (d.sites?.worst ?? []).filter((s) => s.state === "failing").map((s) => ({ ...s, key: d.key })));
  const bySite = grouped(failures.sort((a, b) => byName(a.key, b.key)), (f) => f.cluster);
  // Any other deployment has a row of its own, which names its clusters.
  const told = new Set(deployments.filter((d) => !d.sites && d.state !== "running").flatMap((d) => d.clusters));
  return all
    .filter((c) => (stateOf(c) === "Failing" && !told.has(c.name)) || (c.health.status === "Healthy" && bySite.has(c.name)))
    .map((c) => {
      const causes = [...grouped(bySite.get(c.name) ?? [], (f) => f.why)].map(([why, alike]) => `${alike.map((f) => f.key).join(", ")}: ${why}`);
      const why = causes.length > 1 ? `${causes[0]} (and ${counted(causes.length - 1, "more cause")})` : (causes[0] ?? troubleOf(c));
      return { id: "site/" + c.name, kind: "Cluster", look: lookOf("Failing"), name: c.name, href: clusterHref(c.name), why };
    });
}

function clusterNeeds(all: Cluster[]): Need[] {
  return all
    .filter((c) => c.health.status !== "Healthy" && !(c.health.status === "Unknown" && !c.health.since))
    .map((c) => {
      const told = troubleOf(c) || "does not answer";
      const silent = c.health.status === "Unhealthy" && c.units > 0;
      const units = silent ? `; it had ${counted(c.units, "unit")} when it last answered` : "";
      return { id: "c/" + c.name, kind: "Cluster", look: lookOf(stateOf(c)), name: c.name, href: clusterHref(c.name), why: told + units, since: c.health.since };
    });
}

/** Sites whose classes work, and that have some other trouble, such as a disk that fills up. */
function warningNeeds(all: Cluster[]): Need[] {
  return all
    .filter((c) => c.health.status === "Healthy" && stateOf(c) !== "Failing" && troubleOf(c))
    .map((c) => ({ id: "vitals/" + c.name, kind: "Cluster", look: c.health.vitals?.disk_low ? { ...unwell, word: "Disk fills" } : unwell, name: c.name, href: clusterHref(c.name), why: troubleOf(c) }));
}

/** Drains that can't end by themselves: all that is left there has nowhere to go. */
function drainNeeds(all: Cluster[], deployments: Summary[]): Need[] {
  return all.filter((c) => c.draining && c.health.status === "Healthy").flatMap((c) => {
    const left = deployments.filter((d) => d.clusters.includes(c.name));
    if (left.length === 0 || !left.every((d) => d.stranded)) return [];
    return [{ id: "drain/" + c.name, kind: "Cluster", look: lookOf("Warning"), name: c.name, href: clusterHref(c.name), why: `being drained, but ${counted(left.length, "deployment")} can't leave` }];
  });
}

function platformNeeds(plane: Loaded<ControlPlane>, told: Platform | null): Need[] {
  const address = href(["control-plane"]);
  const needs: Need[] = [];
  for (const why of plane.value?.problems ?? []) needs.push({ id: "p/" + why, kind: "Control plane", look: lookOf("Unhealthy"), name: "Nodes", href: address, why });
  for (const s of plane.value?.servers ?? [])
    if (!s.healthy) needs.push({ id: "s/" + s.id, kind: "Server", look: lookOf("Unhealthy"), name: s.name || s.id, href: address, why: s.reason || "does not answer" });
  if (told?.backup.last_error)
    needs.push({ id: "backup", kind: "Control plane", look: lookOf("Warning"), name: "Backups", href: address, why: told.backup.last_error, since: told.backup.failing_since });
  return needs;
}

/** Each part follows its own data, so a change of a deployment does not draw the map again. */
export function Overview() {
  return (
    <>
      <Attention />
      <Fleet />
    </>
  );
}

function Attention() {
  const day = useDay();
  const { byKey, more } = useStore(deployments);
  const all = useStore(clusters);
  const plane = useStore(controlPlane);
  const told = useStore(platform);
  const { state } = useStore(connection);
  const user = useStore(session);
  const stale = useStore(isStale);
  // With any of these missing, the page could say that all is well when it is not.
  const isWhole = state !== "loading" && day.value && (user?.projects || (plane.value && told));
  if (!isWhole && !stale) return <Loading />;
  const list = [...byKey.values()];
  const tally = tallyOf(list);
  const ofClusters = [[...siteNeeds(all, list), ...clusterNeeds(all)], [...warningNeeds(all), ...drainNeeds(all, list)]];
  const ofDeployments = deploymentNeeds(list, all);
  const kinds = [platformNeeds(plane, told), ...ofClusters.map((some) => some.sort((a, b) => byName(a.name, b.name))), ofDeployments];
  const needs = kinds.flat();
  const shown = kinds.flatMap((some) => [...some].sort((a, b) => severity(a) - severity(b)).slice(0, mostNeeds)).sort((a, b) => severity(a) - severity(b));
  const figures = <Figures tally={tally} more={more} clusters={all} plane={plane} told={told} />;
  const beyond = (some: Need[]): number => Math.max(0, some.length - mostNeeds);
  const hidden = { clusters: ofClusters.reduce((sum, some) => sum + beyond(some), 0), deployments: beyond(ofDeployments) };
  return (
    <>
      <div class="title">
        {needs.length + list.length > 0 && <Sign {...(shown[0]?.look ?? (stale ? lookOf("") : well))} />}
        <h1>{stale && needs.length === 0 ? "The present state is not known" : headline(needs.length, list, caveat(all, told))}</h1>
        {all.length === 0 ? <Connect /> : <New kind="deployments" />}
      </div>
      {list.length === 0 && !stale && (
        <Empty>
          {all.length === 0 && (
            <>
              First connect a cluster, here or with <code>oprc-pm create cluster NAME --url URL</code>.{" "}
            </>
          )}
          To deploy a class, <a href={href(["apply"])}>apply its YAML</a>, or run <code>oprc-pm apply -f FILE</code>
        </Empty>
      )}
      <Outage clusters={all} deployments={list} />
      {/* If the table is only a sample, the figures say more. */}
      {shown.length < needs.length && figures}
      {needs.length > 0 && (
        <Table
          label="Needs attention"
          wraps
          keyOf={(n) => n.id}
          rows={shown}
          columns={[
            { title: "State", kind: "state", cell: (n) => <Mark look={n.look} /> },
            { title: "Kind", kind: "moment wide", cell: (n) => <span class="soft">{n.kind}</span> },
            { title: "Name", kind: "name", cell: (n) => <Subject of={n} /> },
            { title: "Why", kind: "why", cell: (n) => <span><Reason of={n} /></span> },
            { title: "Since", kind: "time", cell: (n) => <Ago at={n.since} /> },
          ]}
        />
      )}
      {shown.map((n) => n.approves && <Approve key={`${n.id}/${n.approves.revision}`} name={n.approves.key} group={n.approves.group} revision={n.approves.revision} named />)}
      {shown.length < needs.length && (
        <p class="more">
          And{" "}
          {hidden.clusters > 0 && <a href={href(["clusters"])}>{counted(hidden.clusters, "more cluster")}</a>}
          {hidden.clusters > 0 && hidden.deployments > 0 && ", "}
          {hidden.deployments > 0 && <a href={href(["deployments"])}>{counted(hidden.deployments, "more deployment")}</a>}
        </p>
      )}
      {list.length + all.length > 0 && <LastDay day={day} />}
      {shown.length === needs.length && figures}
    </>
  );
}

/** On a narrow screen the reason stands below the name. */
function Subject({ of: n }: { of: Need }) {
  return (
    <>
      <a href={n.href} title={n.name}>
        {n.name}
      </a>
      <span class="below">
        {n.kind}: <Reason of={n} />
      </span>
    </>
  );
}

function Reason({ of: n }: { of: Need }) {
  return (
    <>
      <Said text={n.why} />
      {n.next && <Next>{n.next}</Next>}
      {n.besides && (
        <Next>
          Besides: <Said text={n.besides} />
        </Next>
      )}
    </>
  );
}

/** What limits the good news, or "". */
function caveat(all: Cluster[], told: Platform | null): string {
  const frozen = all.filter(isFrozen).length;
  if (frozen > 0) return `${counted(frozen, "site")} ${frozen === 1 ? "is" : "are"} frozen`;
  return lacksBackups(told) ? "the control plane has no scheduled backups" : "";
}

function headline(needs: number, deployments: Summary[], but: string): string {
  if (needs > 0) return `${counted(needs, "item")} ${needs === 1 ? "needs" : "need"} attention`;
  if (deployments.length === 0) return "Nothing is deployed yet";
  // A user has asked for these rollbacks, or has acted since.
  const pinned = new Set(deployments.filter((d) => d.pinned_to).map(releaseOf)).size;
  if (pinned > 0) return `Nothing needs attention, but ${counted(pinned, "release")} ${pinned === 1 ? "stays" : "stay"} rolled back`;
  return but ? "All is well, but " + but : "All is well";
}

function Fleet() {
  const all = useStore(clusters);
  const label = useStore(route).query.get("map") ?? "";
  if (all.length === 0) return null;
  return (
    <>
      <div class="heading">
        <h2>The fleet</h2>
        <GroupBy clusters={all} label={label} choose={(map) => replace(href([], { map }))} />
      </div>
      <FleetMap key={label} clusters={all} label={label} />
    </>
  );
}

const well = lookOf("Healthy");
const unwell = lookOf("Warning");
const neutral = lookOf("Normal");

const lacksBackups = (told: Platform | null): boolean => !!told && !told.backup.scheduled && !told.backup.newest_at;

const severity = (n: Need): number => (n.look.tone === "bad" ? 0 : n.approves ? 2 : 1);

/** Sums up an outage if the table can't show all its clusters or its effect on deployments. It names the groups that are lost entirely. */
function Outage({ clusters, deployments }: { clusters: Cluster[]; deployments: Summary[] }) {
  const lost = clusters.filter((c) => c.health.status === "Unhealthy");
  const names = new Set(lost.map((c) => c.name));
  const unconfirmed = deployments.filter((d) => d.state === "unconfirmed" && d.clusters.some((c) => names.has(c))).length;
  if (lost.length <= mostNeeds && unconfirmed === 0) return null;
  const alive = new Set(clusters.filter((c) => c.health.status !== "Unhealthy").flatMap(labelsOf));
  const sizes = new Map<string, number>();
  for (const label of lost.flatMap(labelsOf)) if (!alive.has(label)) sizes.set(label, (sizes.get(label) ?? 0) + 1);
  const groups = [...sizes].filter(([, size]) => size > 1 && alive.size > 0).sort((a, b) => b[1] - a[1]).slice(0, 3);
  return (
    <p class="reason bad">
      <span>
        {count(lost.length)} of {counted(clusters.length, "cluster")} {lost.length === 1 ? "is" : "are"} unhealthy{groups.length > 0 && `, including all with ${groups.map(([label]) => label).join(" or ")}`}.
        {unconfirmed > 0 && ` It is not known whether ${counted(unconfirmed, "deployment")} still ${unconfirmed === 1 ? "runs" : "run"} there.`}
      </span>
    </p>
  );
}

/** A wait for an approval and a pause are counted apart, because they are no faults. So is a rollback, after which the earlier version runs. */
type Tally = Record<State | "approval" | "paused" | "back", number>;

function tallyOf(list: Summary[]): Tally {
  const tally = { running: 0, moving: 0, approval: 0, paused: 0, back: 0, degraded: 0, down: 0, unconfirmed: 0 };
  for (const d of list) tally[d.awaits_approval ? "approval" : d.paused ? "paused" : d.rolled_back && d.state === "degraded" ? "back" : d.state]++;
  return tally;
}

/** The figures that say how much there is, and how much of it is well. */
function Figures({ tally, more, clusters, plane, told }: { tally: Tally; more: boolean; clusters: Cluster[]; plane: Loaded<ControlPlane>; told: Platform | null }) {
  const projects = useStore(session)?.projects;
  const healthy = clusters.filter((c) => stateOf(c) === "Healthy").length;
  const lost = clusters.filter((c) => c.health.status === "Unhealthy").length;
  const words: [keyof Tally, string][] = [
    ["running", "running"],
    ["moving", "moving"],
    ["approval", "waiting for approval"],
    ["paused", "paused"],
    ["back", "rolled back"],
    ["degraded", "degraded"],
    ["unconfirmed", "unconfirmed"],
    ["down", "down"],
  ];
  return (
    <dl class="figures">
      <div class="card">
        <Topic name="Deployments" look={tally.down > 0 ? stateLooks.down : tally.back + tally.degraded + tally.unconfirmed > 0 ? unwell : tally.running > 0 ? well : neutral} />
        <dd>
          {words
            .filter(([state]) => tally[state] > 0 || (state === "running" && tally.back === 0))
            .map(([state, word], i) => (
              <span key={state}>
                {i > 0 && ", "}
                <a href={filterHref("is:" + state)}>
                  {count(tally[state])}
                  {more && "+"} {word}
                </a>
              </span>
            ))}
        </dd>
      </div>
      <div class="card">
        <Topic name="Clusters" look={lost > 0 && 2 * lost >= clusters.length ? lookOf("Unhealthy") : healthy < clusters.length ? unwell : healthy > 0 ? well : neutral} />
        <dd>
          <a href={href(["clusters"])}>
            {healthy === clusters.length ? `${count(healthy)} healthy` : `${count(healthy)} of ${count(clusters.length)} healthy`}
          </a>
        </dd>
      </div>
      {!projects && (
        <>
          <div class="card">
            <Topic name="Control plane" look={planeLook(plane)} />
            <dd>
              <a href={href(["control-plane"])}>{planeText(plane)}</a>
            </dd>
          </div>
          <div class="card">
            <Topic name="Backups of the control plane" look={told?.backup.last_error ? unwell : told?.backup.newest_at ? well : lacksBackups(told) ? unwell : neutral} />
            <dd>
              <a href={href(["control-plane"])}>{backupText(told)}</a>
              <span class="soft aside">Each deployment has a tab for the backups of its objects.</span>
            </dd>
          </div>
        </>
      )}
    </dl>
  );
}

function Topic({ name, look }: { name: string; look: Look }) {
  return (
    <dt class="soft">
      <Sign {...look} />
      {name}
    </dt>
  );
}

function planeLook({ value, error }: Loaded<ControlPlane>): Look {
  if (!value || error) return neutral;
  return value.problems ? lookOf("Unhealthy") : !value.healthy ? unwell : value.failure_tolerance > 0 ? well : neutral;
}

const planeText = ({ value, error }: Loaded<ControlPlane>): string => (error ? "Its state is unknown" : value ? serversText(value) : "…");

function backupText(told: Platform | null) {
  if (!told) return "…";
  if (told.backup.newest_at)
    return (
      <>
        The newest is <Ago at={told.backup.newest_at} /> old
      </>
    );
  return told.backup.scheduled ? "No backup has been made yet" : "No backups are scheduled";
}
