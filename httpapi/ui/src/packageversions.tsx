import { useState } from "preact/hooks";
import { Lack, Opener } from "./actions";
import { get, packagePath } from "./api";
import { Comparison, readYaml } from "./code";
import { useDeploymentsOf } from "./deployments";
import { compare, shorten } from "./diff";
import { byName, grouped } from "./names";
import { Empty, Mark, Moment, Sender, count, counted, listed, lookOf, rolledBack } from "./parts";
import { Promote } from "./promote";
import { Status, useRead } from "./read";
import { packageHref } from "./route";
import { useNow } from "./store";
import { Table } from "./table";
import type { PackageVersion } from "./types";

/** Reads the stored versions of a package, the newest first. */
export const readVersions = (name: string): Promise<PackageVersion[]> => get(packagePath(name, "versions"));

/** Which version runs in which environment, and in how many of its clusters. A package without stored versions has no such table. */
export function Environments({ name, versions }: { name: string; versions: unknown[] }) {
  const reading = useRead(() => readVersions(name), [name], versions);
  const spans = (reading.value ?? []).flatMap((v) => v.runs_in.map((span) => ({ ...span, version: v.version })));
  const environments = [...grouped(spans, (s) => s.environment)].sort(([a], [b]) => byName(a, b));
  if (environments.length === 0) return reading.error && <Status of={reading} />;
  return (
    <>
      <div class="heading">
        <h2>What runs where</h2>
        <a href={packageHref(name, "versions")}>Compare and promote versions</a>
      </div>
      <Status of={reading} />
      <section class="environments" aria-label="What runs where">
        {environments.slice(0, mostEnvironments).map(([environment, here]) => {
          const { total } = here[0]!;
          const rest = total - here.reduce((sum, s) => sum + s.clusters, 0);
          return (
            <div class="rollout card" key={environment}>
              <p class="soft">{environment}</p>
              <div class="segments" aria-hidden="true">
                {here.map((s, i) => [s.clusters > s.offline && <i class={i ? "is-old" : "is-new"} style={{ flexGrow: s.clusters - s.offline }} />, s.offline > 0 && <i class="is-behind" style={{ flexGrow: s.offline }} />])}
                {rest > 0 && <i class="is-empty" style={{ flexGrow: rest }} />}
              </div>
              {here.map((s) => (
                <div key={s.version}>
                  <strong>{s.version}</strong> in {count(s.clusters)} of {counted(total, "cluster")}
                  {s.offline > 0 && <span class="warn">, {count(s.offline)} offline</span>}
                </div>
              ))}
              {rest > 0 && <div class="soft">{counted(rest, "cluster")} changing, or without a stored version</div>}
            </div>
          );
        })}
      </section>
      {environments.length > mostEnvironments && <p class="soft">The tab Versions has {counted(environments.length - mostEnvironments, "more environment")}.</p>}
    </>
  );
}

const mostEnvironments = 12;

const runsText = (v: PackageVersion): string => listed(v.runs_in.map((s) => `${s.environment} ${s.clusters}/${s.total}${s.offline ? ` (${s.offline} offline)` : ""}`), 100);

function usesText(v: PackageVersion): string {
  const uses = [v.runs_in.length > 0 && "runs in " + runsText(v), v.pinned_by.length > 0 && "pinned by " + listed(v.pinned_by), v.rolled_back_in.length > 0 && "rolled back in " + listed(v.rolled_back_in)];
  return uses.filter(Boolean).join("; ") || "not used";
}

/** The stored versions of a package, the differences between two of them, and the way to promote one. */
export function PackageVersions({ name, changes }: { name: string; changes: number }) {
  const newest = useDeploymentsOf(name).reduce((most, d) => Math.max(most, d.resource_version), 0);
  const reading = useRead(() => readVersions(name), [name], [changes, newest, useNow(10)]);
  const all = reading.value;
  if (!all) return <Status of={reading} />;
  if (all.length === 0)
    return (
      <Empty>
        This package has no stored versions, so its deployments follow the latest content. To store one, run <code>oprc-pm apply -f FILE --version 1.0.0</code>
      </Empty>
    );
  const marks = (v: PackageVersion) => [v.latest && <Mark look={{ ...lookOf("Normal"), word: "Latest" }} />, " ", v.rolled_back_in.length > 0 && <Mark look={rolledBack} />];
  const promote = (v: PackageVersion) => (
    <Opener kind="deployments" about={v.version} dialog={(close) => <Promote name={name} version={v.version} close={close} />}>
      Promote…
    </Opener>
  );
  return (
    <>
      <Status of={reading} />
      <Table
        label="Versions"
        wraps
        keyOf={(v) => v.version}
        rows={all}
        columns={[
          { title: "Version", kind: "name", cell: (v) => [v.version, " ", marks(v), <span class="below plain">{usesText(v)}</span>] },
          { title: "Stored", kind: "moment wide", cell: (v) => <Moment at={v.created_at} /> },
          { title: "By", kind: "class wide", has: (v) => v.by, cell: (v) => <Sender of={v} /> },
          { title: "Use", kind: "why", cell: usesText },
          { title: "Action", kind: "act", cell: promote },
        ]}
      />
      <p class="more">
        <Lack kind="deployments" what="promote a version" />
      </p>
      <Differences name={name} versions={all.map((v) => v.version)} changes={changes} />
    </>
  );
}

/** The name that stands for the package's present content. */
export const latest = "latest";

/** Chooses one of a package's versions, or its latest content. */
export function VersionChoice({ label, versions, chosen, choose }: { label: string; versions: string[]; chosen: string; choose: (version: string) => void }) {
  return (
    <label class="beside">
      {label}
      <select aria-label={label} value={chosen} onChange={(e) => choose(e.currentTarget.value)}>
        {!chosen && <option value="">Choose one</option>}
        {[latest, ...versions].map((version) => (
          <option key={version}>{version}</option>
        ))}
      </select>
    </label>
  );
}

/** The texts are compared as the server has written them, so that no number is rounded. */
function Differences({ name, versions, changes }: { name: string; versions: string[]; changes: number }) {
  const [from, setFrom] = useState(versions[1] ?? versions[0]!);
  const [to, setTo] = useState(versions[1] ? versions[0]! : latest);
  const text = (version: string) => readYaml(version === latest ? packagePath(name) : packagePath(name, "versions", encodeURIComponent(version)));
  const reading = useRead(async () => shorten(compare(...(await Promise.all([text(from), text(to)])))), [name, from, to], [changes]);
  return (
    <>
      <h2>Differences</h2>
      <div class="tools">
        <VersionChoice label="From" versions={versions} chosen={from} choose={setFrom} />
        <VersionChoice label="To" versions={versions} chosen={to} choose={setTo} />
      </div>
      <Status of={reading} />
      {reading.value && (reading.value.some(Boolean) ? <Comparison label={`From ${from} to ${to}`} lines={reading.value} /> : <p>Both have the same content.</p>)}
    </>
  );
}
