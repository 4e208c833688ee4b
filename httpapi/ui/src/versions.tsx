import { ClusterLinks } from "./cells";
import { NextWindow, hasWindow, isFrozen } from "./clusterdetails";
import { readRevisions } from "./history";
import { clusters } from "./live";
import { byName, grouped } from "./names";
import { Moment, counted } from "./parts";
import { Status, useRead } from "./read";
import { useStore } from "./store";
import type { Cluster, Deployment, Revision, Unit } from "./types";

// A version is what a site runs: its images and modules. A rollback gives the same version a new
// revision, and a site that never left that version keeps the old number.

interface Version {
  name: string;
  kind: keyof typeof kinds;
  revisions: number[];
  sites: string[];
}

/** The word for each kind of version, and its pattern, which is that of a rollout's stage. */
const kinds = { current: ["current", "is-new"], rejected: ["rejected", "is-failed"], earlier: ["earlier", "is-old"], none: ["", "is-empty"] } as const;

/** The images and modules of a revision. The URL of an uploaded module ends with its digest. */
export function codeOf(r: Revision | undefined): string {
  const code = (r?.deployment?.functions ?? []).flatMap(({ provision_config: p }) => p?.container_image || p?.wasm_module_url || []);
  return [...new Set(code)].sort(byName).join(", ").replace(/\S+\/([0-9a-f]{12})[0-9a-f]{52}/g, "module $1");
}

/** The revision that serves in a cluster, or 0. A unit that waits to be changed already has the next number. */
export function servedBy(units: Unit[]): number {
  const unit = units.find((u) => u.phase === "RUNNING") ?? units.find((u) => u.served && u.phase !== "DELETING");
  return unit?.old_revision || unit?.revision || 0;
}

function versionsOf(units: Unit[], history: Revision[], current: number): Version[] {
  const names = new Map(history.map((r) => [r.revision, codeOf(r)]));
  const nameOf = (revision: number): string => names.get(revision) || (revision ? `Revision ${revision}` : "Nothing runs yet");
  const sites = [...grouped(units, (u) => u.cluster)].map(([site, there]) => ({ site, revision: servedBy(there) }));
  const versions = [...grouped(sites, (s) => nameOf(s.revision))].map(([name, some]): Version => {
    const revisions = [...new Set(some.map((s) => s.revision))].sort((a, b) => a - b);
    const isRejected = history.filter((r) => nameOf(r.revision) === name).at(-1)?.rejected;
    const kind = !revisions[0] ? "none" : isRejected ? "rejected" : name === nameOf(current) ? "current" : "earlier";
    return { name, kind, revisions, sites: some.map((s) => s.site) };
  });
  return versions.sort((a, b) => Number(b.kind === "current") - Number(a.kind === "current") || b.revisions.at(-1)! - a.revisions.at(-1)!);
}

/** The sites of a deployment by the version that they run, with their next windows. */
export function Versions({ document, units }: { document: Deployment; units: Unit[] }) {
  const status = document.rollout_status;
  const reading = useRead(() => readRevisions(document.key), [document.key], [status?.revision, status?.phase]);
  const history = reading.value;
  const known = new Map(useStore(clusters).map((c) => [c.name, c]));
  if (!history) return reading.error && <Status of={reading} />;
  const versions = versionsOf(units, history, status?.revision ?? 0);
  if (versions.length === 0) return null;
  const failing = new Set(units.filter((u) => u.verdict?.level === "Failing").map((u) => u.cluster));
  const patternOf = (site: string) => (known.get(site)?.health.status === "Unhealthy" ? "is-behind" : failing.has(site) ? "is-failed" : undefined);
  return (
    <section class="rollout versions card" aria-label="Versions">
      <div class="segments" aria-hidden="true">
        {versions.map((v) =>
          [...grouped(v.sites, (site) => patternOf(site) ?? kinds[v.kind][1])].map(([pattern, some]) => <i key={v.name + pattern} class={pattern} style={{ flexGrow: some.length }} />),
        )}
      </div>
      <ul class="legend">
        {versions.map((v) => (
          <li key={v.name}>
            <i class={v.sites.every((site) => failing.has(site)) ? "is-failed" : kinds[v.kind][1]} />
            <div>
              <strong>{v.name}</strong> in {counted(v.sites.length, document.status?.sites ? "site" : "cluster")}{" "}
              {v.kind !== "none" && <span class={v.kind === "rejected" ? "bad" : "soft"}>({`${kinds[v.kind][0]}; revision${v.revisions.length > 1 ? "s" : ""} ${v.revisions.join(", ")}`})</span>}
              <ByWindow names={v.sites.filter((site) => !failing.has(site))} known={known} />
              <Failing names={v.sites.filter((site) => failing.has(site))} />
            </div>
          </li>
        ))}
      </ul>
      {document.env_overrides && <p class="soft">Its env_overrides may give some of them other images.</p>}
    </section>
  );
}

/** These sites have a mark of their own, whatever their version. */
const Failing = ({ names }: { names: string[] }) =>
  names.length > 0 && (
    <div class="apart">
      <i class="is-failed" />
      <span>
        <span class="bad">Failing: </span>
        <ClusterLinks names={names} most={12} />
      </span>
    </div>
  );

/** Sorts as text: any time, open now, the next openings by their time, frozen. */
const turnOf = (c: Cluster | undefined): string => (!c || !hasWindow(c) ? "0" : isFrozen(c) ? "3" : c.next_window?.opens ? "2" + new Date(c.next_window.opens).toISOString() : "1");

/** Later openings share one line. */
const mostOpenings = 3;

function ByWindow({ names, known }: { names: string[]; known: Map<string, Cluster> }) {
  const turns = new Map(names.map((name) => [name, turnOf(known.get(name))]));
  const later = [...new Set(turns.values())].filter((turn) => turn.startsWith("2")).sort().slice(mostOpenings);
  const lines = [...grouped(names, (name) => (later.includes(turns.get(name)!) ? later[0]! : turns.get(name)!))].sort(([a], [b]) => (a < b ? -1 : 1));
  const label = (turn: string, some: string[]) => {
    if (turn === "0") return lines.length > 1 && "No window: ";
    if (turn === "1") return "Window open: ";
    if (turn === "3") return "Frozen: ";
    return turn === later[0] && later.length > 1 ? <>Next windows from <Moment at={turn.slice(1)} />: </> : <>Next window <NextWindow of={some.map((name) => known.get(name)!)} />: </>;
  };
  return (
    <>
      {lines.map(([turn, some]) => (
        <div key={turn}>
          <span class="soft">{label(turn, some)}</span>
          <ClusterLinks names={some} most={12} />
        </div>
      ))}
    </>
  );
}
