import { useMemo } from "preact/hooks";
import { deploymentPath, read, unless } from "./api";
import { listBackups } from "./classeshere";
import { readRevisions } from "./history";
import { deployments } from "./live";
import { grouped } from "./names";
import { Ago } from "./parts";
import { useCalm, useRead } from "./read";
import { useNow, useStore } from "./store";
import type { Column } from "./table";
import type { Cluster, Publication, Summary, Unit } from "./types";
import { codeOf, servedBy } from "./versions";

// The list of clusters says how the classes that run everywhere are doing at each site.

/** One class in one site. A member is absent if the class has no publication, or no backup anywhere. */
interface ClassInSite {
  key: string;
  serves: (typeof servings)[number];
  isCurrent: boolean;
  hasPublications?: boolean;
  /** until is 0 without a backup. */
  saved?: { until: number; hasChanges: boolean; fails: boolean };
}

/** The worst comes first. */
const servings = ["no", "not yet", "changing", "yes"] as const;

/** Each class costs four requests. With more classes, the list says nothing about them. */
const mostClasses = 30;
/** The nodes warn of changes that are this late. */
const lateMillis = 600_000;
/** A fleet's answers grow with its units, and so does the pause between them. */
const millisForUnit = 30;

function servingOf(units: Unit[]): ClassInSite["serves"] {
  if (units.some((u) => u.verdict?.level === "Failing")) return "no";
  if (units.some((u) => u.phase === "RUNNING")) return "yes";
  return units.some((u) => u.served) ? "changing" : "not yet";
}

async function readClass({ key, revision }: Summary): Promise<[string, ClassInSite][]> {
  const [units, history, publications, backups] = await Promise.all([
    read<Unit[]>(deploymentPath(key, "units")),
    readRevisions(key),
    // Without a destination, these two are refused.
    read<Publication[]>(deploymentPath(key, "publications")).then((answer) => answer.body.filter((p) => p.sites > 0), unless(412, [])),
    listBackups(key).catch(unless(412, [])),
  ]);
  const versions = new Map(history.map((r) => [r.revision, codeOf(r)]));
  const lacking = new Set(publications.flatMap((p) => p.lacking?.map((site) => site.cluster) ?? []));
  const usable = grouped(backups.filter((b) => !b.replaced && !b.damaged), (b) => b.cluster);
  return [...grouped(units.body, (u) => u.cluster)].map(([site, own]) => {
    const served = servedBy(own);
    const version = versions.get(served);
    const found: ClassInSite = { key, serves: servingOf(own), isCurrent: served === revision || (!!version && version === versions.get(revision ?? 0)) };
    if (publications.length > 0) found.hasPublications = !lacking.has(site);
    const last = usable.get(site)?.[0];
    const until = last ? Date.parse(last.changes_until ?? last.created_at) : 0;
    if (usable.size > 0) found.saved = { until, hasChanges: !!last?.changes_until, fails: own.some((u) => u.backup_failure) };
    return [site, found];
  });
}

async function readSites(classes: Summary[]): Promise<Map<string, ClassInSite[]>> {
  const all: [string, ClassInSite][] = [];
  for (const one of classes) all.push(...(await readClass(one)));
  return new Map([...grouped(all, ([site]) => site)].map(([site, own]) => [site, own.map(([, found]) => found)]));
}

/** A word, with the classes that it concerns as its tooltip. */
const Flagged = ({ word, tone, of }: { word: string; tone: string; of: ClassInSite[] }) => (
  <span class={tone} title={of.map((c) => c.key).join(", ")}>
    {word}
  </span>
);

function Serving({ cluster, classes }: { cluster: Cluster; classes: ClassInSite[] }) {
  if (cluster.health.status === "Unhealthy") return <span class="soft">unknown</span>;
  const worst = servings.find((word) => classes.some((c) => c.serves === word))!;
  return worst === "yes" ? <>yes</> : <Flagged word={worst} tone={worst === "no" ? "bad" : "warn"} of={classes.filter((c) => c.serves === worst)} />;
}

const Currency = ({ behind }: { behind: ClassInSite[] }) => (behind.length > 0 ? <Flagged word="behind" tone="warn" of={behind} /> : <>current</>);

/** The class whose saved objects are oldest decides. */
function Saved({ classes }: { classes: ClassInSite[] }) {
  const oldest = classes.filter((c) => c.saved).sort((a, b) => a.saved!.until - b.saved!.until)[0]!;
  const { until, hasChanges, fails } = oldest.saved!;
  if (until === 0) return <Flagged word="none" tone="warn" of={[oldest]} />;
  if (hasChanges && Date.now() - until < lateMillis) return <>current</>;
  return (
    <span class={hasChanges || fails ? "warn" : undefined}>
      <Ago at={new Date(until).toISOString()} /> ago
    </span>
  );
}

/** The columns about sites. They stay empty until the answers have come, and after a failure they keep the last ones. */
export function useSiteColumns(): Column<Cluster>[] {
  const everywhere = useStore(deployments).worst.filter((d) => d.sites);
  const classes = everywhere.length > mostClasses ? [] : everywhere;
  const pause = Math.max(2000, millisForUnit * classes.reduce((units, d) => units + d.sites!.total, 0));
  const changes = useCalm(classes.map((d) => d.key + d.resource_version).sort().join(), pause);
  const { value: sites } = useRead(() => readSites(classes), [], [classes.length, changes, useNow(Math.max(15, Math.ceil(pause / 1000)))]);
  return useMemo(() => {
    const column = (title: string, concerns: (c: ClassInSite) => unknown, cell: (classes: ClassInSite[], cluster: Cluster) => preact.JSX.Element): Column<Cluster> => {
      const has = (c: Cluster) => sites?.get(c.name)?.some(concerns);
      return { title, kind: "fact wide", has, cell: (c) => has(c) && cell(sites!.get(c.name)!, c) };
    };
    return [
      column("Serving", () => true, (own, cluster) => <Serving cluster={cluster} classes={own} />),
      column("Version", () => true, (own) => <Currency behind={own.filter((c) => !c.isCurrent)} />),
      column("Published objects", (c) => c.hasPublications !== undefined, (own) => <Currency behind={own.filter((c) => c.hasPublications === false)} />),
      column("Backup", (c) => c.saved, (own) => <Saved classes={own} />),
    ];
  }, [sites]);
}
