import { deploymentPath, read } from "./api";
import { readRevisions } from "./history";
import { byName, grouped } from "./names";
import { Ago, Mark, Moment, count, counted, lookOfUnit, offline } from "./parts";
import { useRead } from "./read";
import { deploymentHref, filterHref, search } from "./route";
import { useNow } from "./store";
import { Table } from "./table";
import type { ObjectBackup, Publication, Unit } from "./types";
import { codeOf, servedBy } from "./versions";

// The first table of a cluster's page. It tells only of that cluster.

/** Each row costs three requests. */
const mostRows = 20;

/** A deployment in one cluster: its worst unit, and the revision that serves. */
export interface ClassHere {
  unit: Unit;
  revision: number;
}

const weightOf = (u: Unit): number => ["Failing", "Warning", "Well", "Changing"].indexOf(u.verdict?.level ?? "Well");

/** The worst come first. */
export function classesOf(units: Unit[]): ClassHere[] {
  const sorted = [...units].sort((a, b) => weightOf(a) - weightOf(b) || byName(a.deployment_key, b.deployment_key));
  return [...grouped(sorted, (u) => u.deployment_key).values()].map((own) => ({ unit: own[0]!, revision: servedBy(own) || own[0]!.revision || 0 }));
}

export function ClassesHere({ name, classes, isOffline }: { name: string; classes: ClassHere[]; isOffline: boolean }) {
  return (
    <>
      <Table
        label="Classes here"
        wraps
        keyOf={(c) => c.unit.deployment_key}
        rows={classes.slice(0, mostRows)}
        columns={[
          { title: "State", kind: "state", cell: (c) => <Mark look={isOffline ? offline : lookOfUnit(c.unit)} /> },
          { title: "Deployment", kind: "name last", cell: (c) => <a href={deploymentHref(c.unit.deployment_key)}>{c.unit.deployment_key}</a> },
          { title: "Version", kind: "wide", cell: (c) => <Version of={c} /> },
          { title: "Publications", kind: "wide", has: (c) => c.unit.volume, cell: (c) => c.unit.volume && <Published at={c.unit} /> },
          { title: "Last backup", kind: "wide", has: (c) => c.unit.stateful, cell: (c) => c.unit.stateful && <LastBackup of={c.unit} /> },
        ]}
      />
      {classes.length > mostRows && (
        <p class="more">
          <a href={filterHref("cluster:" + name)}>All {count(classes.length)}</a>
        </p>
      )}
    </>
  );
}

const unread = (error: unknown) => <span class="soft">{error ? "unknown" : "…"}</span>;

function Version({ of: { unit, revision } }: { of: ClassHere }) {
  const { value } = useRead(() => readRevisions(unit.deployment_key), [unit.deployment_key], [revision]);
  const own = value?.find((r) => r.revision === revision);
  // An override may give this cluster another image.
  const code = own?.deployment?.env_overrides ? "" : codeOf(own);
  return (
    <>
      Revision {revision} <span class="soft">{code}</span>
    </>
  );
}

function Published({ at: { deployment_key: key, cluster } }: { at: Unit }) {
  const { value, error } = useRead(async () => (await read<Publication[]>(deploymentPath(key, "publications") + search({ cluster }))).body.filter((p) => p.sites > 0), [key, cluster], [useNow(10)]);
  if (!value) return unread(error);
  if (value.length === 0) return <span class="soft">none</span>;
  return (
    <>
      {value.map((p) => {
        const lack = p.lacking?.find((site) => site.cluster === cluster);
        const version = lack ? lack.version : p.version;
        return (
          <div key={p.name}>
            {p.name} {version && `v${version}`} {p.lost && <span class="warn">(its file is lost) </span>}
            {lack ? <span class="warn">(lacks v{p.version})</span> : <span class="soft">of <Moment at={p.published_at} /></span>}
          </div>
        );
      })}
    </>
  );
}

/** A node lists only a few deployments' backups at a time, so the rows take turns. */
let lastListing: Promise<unknown> = Promise.resolve();

export function listBackups(key: string, cluster = ""): Promise<ObjectBackup[]> {
  const listing = lastListing.then(async () => (await read<ObjectBackup[]>(deploymentPath(key, "backups") + search({ cluster }))).body);
  lastListing = listing.catch(() => null);
  return listing;
}

function LastBackup({ of: { deployment_key: key, cluster } }: { of: Unit }) {
  const { value, error } = useRead(() => listBackups(key, cluster), [key, cluster], [useNow(60)]);
  if (!value) return unread(error);
  const last = value.find((b) => !b.replaced && !b.damaged);
  if (!last) return <span class="soft">none</span>;
  return (
    <>
      <Ago at={last.created_at} /> ago <span class="soft">({counted(last.objects, "object")})</span>
      {last.changes_until && (
        <div>
          changes until <Ago at={last.changes_until} /> ago
        </div>
      )}
    </>
  );
}
