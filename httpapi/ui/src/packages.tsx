import { useMemo } from "preact/hooks";
import { read } from "./api";
import { Names } from "./cells";
import { New } from "./draft";
import { deployments, packageChanges } from "./live";
import { byName } from "./names";
import { Ago, Empty, Mark, count, stateLooks } from "./parts";
import { Status, useCalm, useRead } from "./read";
import { filterHref, href, packageHref, replace, route } from "./route";
import { useStore } from "./store";
import { Table } from "./table";
import type { PackageSummary, State } from "./types";

/** There may be a hundred thousand: a page has this many, and the URL says where it starts. */
export const portion = 100;
const typingMillis = 250;
/** The shortest time between reloads after changes by others. */
export const calmMillis = 2000;

export function Packages() {
  const query = useStore(route).query;
  const filter = query.get("q") ?? "";
  const after = query.get("after") ?? "";
  const word = useCalm(filter.trim(), typingMillis);
  const changes = useCalm(useStore(packageChanges), calmMillis);
  const reading = useRead(() => readPackages({ search: word, cursor: after }), [after], [word, changes]);
  const { value } = reading;
  const tallies = useTallies();
  return (
    <>
      <div class="title">
        <h1>Packages</h1>
        <New kind="packages" />
      </div>
      <div class="tools">
        <input type="search" aria-label="Filter packages" placeholder="Filter by name" value={filter} onInput={(e) => replace(href(["packages"], { q: e.currentTarget.value }))} />
      </div>
      <Status of={reading} />
      {!value ? null : value.list.length === 0 ? (
        <Empty>
          {filter || after ? (
            "No package matches this filter."
          ) : (
            <>
              No packages yet. Start with the button above, or run <code>oprc-pm apply -f FILE</code>
            </>
          )}
        </Empty>
      ) : (
        <Table label="Packages" keyOf={(p) => p.name} rows={[...value.list].sort((a, b) => byName(a.name, b.name))} columns={columnsWith(tallies)} />
      )}
      {(after || value?.next) && (
        <nav class="more pages" aria-label="More packages">
          {after && <a href={href(["packages"], { q: filter })}>First page</a>}
          {value?.next && <a href={href(["packages"], { q: filter, after: value.next })}>Next {portion}</a>}
        </nav>
      )}
    </>
  );
}

/** Reads the packages that a question selects, and where they go on. */
export async function readPackages(question: Record<string, string>): Promise<{ list: PackageSummary[]; next: string }> {
  const given = Object.entries(question).filter(([, value]) => value !== "");
  const page = await read<PackageSummary[]>("/api/v1/packages?" + new URLSearchParams([["view", "summary"], ["limit", String(portion)], ...given]));
  return { list: page.body, next: new URLSearchParams(page.next).get("cursor") ?? "" };
}

export interface Tally {
  all: number;
  down: number;
  /** The worst state of the deployments. */
  state?: State;
}

/** How many deployments each package has; null while not all of them are known here. */
function useTallies(): Map<string, Tally> | null {
  const known = useStore(deployments);
  return useMemo(() => {
    if (known.more) return null;
    const tallies = new Map<string, Tally>();
    for (const d of known.worst) {
      let tally = tallies.get(d.package_name);
      if (!tally) tallies.set(d.package_name, (tally = { all: 0, down: 0, state: d.state }));
      tally.all++;
      if (d.state === "down") tally.down++;
    }
    return tallies;
  }, [known]);
}

/** 1 down of 212. */
export function TallyLink({ tally, filter }: { tally: Tally; filter: string }) {
  if (tally.all === 0) return <span class="soft">none</span>;
  return (
    <a href={filterHref(filter)}>
      {tally.down > 0 && <span class="bad">{count(tally.down)} down of </span>}
      {count(tally.all)}
    </a>
  );
}

function columnsWith(tallies: Map<string, Tally> | null) {
  const tallyOf = (p: PackageSummary): Tally => (tallies ? (tallies.get(p.name) ?? { all: 0, down: 0 }) : { all: p.deployments ?? 0, down: 0 });
  const stateOf = (p: PackageSummary) => {
    const { state } = tallyOf(p);
    return state && <Mark look={stateLooks[state]} />;
  };
  return [
    { title: "State", kind: "state", has: stateOf, cell: stateOf },
    {
      title: "Name",
      kind: "name",
      cell: (p: PackageSummary) => (
        <>
          <a href={packageHref(p.name)} title={p.name}>
            {p.name}
          </a>
          <span class="below plain">
            {p.disabled ? "disabled, " : ""}
            {p.classes.join(", ") || "no classes"}
          </span>
        </>
      ),
    },
    { title: "Version", kind: "number wide", has: (p: PackageSummary) => p.disabled || p.version, cell: (p: PackageSummary) => (p.disabled ? "disabled" : p.version) },
    { title: "Classes", kind: "why", cell: (p: PackageSummary) => <Names of={p.classes} /> },
    { title: "Deployments", kind: "moment wide", cell: (p: PackageSummary) => <TallyLink tally={tallyOf(p)} filter={"package:" + p.name} /> },
    { title: "Depends on", kind: "class wide", has: (p: PackageSummary) => p.dependencies.length, cell: (p: PackageSummary) => <Names of={p.dependencies} /> },
    { title: "Changed", kind: "time wide extra", cell: (p: PackageSummary) => <Ago at={p.updated_at} /> },
  ];
}
