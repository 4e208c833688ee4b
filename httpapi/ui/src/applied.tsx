import { Patch } from "./code";
import { withoutPosition } from "./confirm";
import { clusters, deployments } from "./live";
import { Mark, Said, count, counted, listed, lookOf, lookOfDeployment } from "./parts";
import { Removals, Units, isHeld, removalsOf } from "./plan";
import { clusterHref, deploymentHref, href } from "./route";
import { useStore } from "./store";
import type { Applied, AppliedThing, Problem } from "./types";

/** The problems of a YAML text, each with a link to its line. */
export function Problems({ problems, goTo }: { problems: Problem[]; goTo: (line: number) => void }) {
  if (problems.length === 0) return null;
  return (
    <ul class="problems">
      {problems.slice(0, mostShown).map((p, i) => {
        const line = p.line ?? 0;
        return (
          <li key={i}>
            {line > 0 && (
              <button type="button" onClick={() => goTo(line)}>
                Line {line}
              </button>
            )}
            <span>
              {p.path && <strong>{p.path.replace(/^document \d+(: )?/, "")} </strong>}
              <Said text={withoutPosition(p.message)} />
            </span>
          </li>
        );
      })}
      {problems.length > mostShown && <li>and {count(problems.length - mostShown)} more</li>}
    </ul>
  );
}

/** Valid input that is probably a mistake. It stands out from other problems. */
export function Mistakes({ problems, goTo }: { problems: Problem[]; goTo: (line: number) => void }) {
  if (problems.length === 0) return null;
  return (
    <div class="failure" role="alert">
      <h2>{counted(problems.length, "probable mistake")}</h2>
      <Problems problems={problems} goTo={goTo} />
    </div>
  );
}

const mostShown = 100;
/** Up to this many changes show their diff without a click. */
const fewChanges = 4;

/** The number of units that the changes stop and remove. */
export const removals = (applied: Applied): number =>
  applied.things.flatMap((t) => (t.outcome === "unchanged" ? [] : [t.plan, ...(t.others ?? [])].flatMap(removalsOf))).length;

/** How much changes. It names removals, because the button stands above the list of changes. */
export function Outcome({ applied }: { applied: Applied }) {
  const changed = applied.things.filter((t) => t.outcome !== "unchanged").length;
  const removed = removals(applied);
  const words = applied.stored ? `Applied ${counted(changed, "change")}` : `${counted(changed, "change")} to make${removed ? `; ${applied.things.some((t) => t.omitted) ? "at least " : ""}${counted(removed, "unit")} will be removed` : ""}`;
  return (
    <div role="status">
      <h2>{changed === 0 ? "Nothing changes: everything is up to date" : words}</h2>
    </div>
  );
}

/** The planned or actual result for each resource. */
export function Changes({ applied, goTo }: { applied: Applied; goTo: (line: number) => void }) {
  const changed = applied.things.filter((t) => t.outcome !== "unchanged");
  const same = applied.things.filter((t) => t.outcome === "unchanged");
  return (
    <>
      <ul class="changes">
        {changed.slice(0, mostShown).map((t) => (
          <li key={t.kind + t.name}>
            <div class="revision">
              <Name thing={t} linked={applied.stored || t.outcome === "updated"} />
              <span class="soft">
                {t.kind} {applied.stored ? t.outcome : "will be " + t.outcome}
              </span>
              {applied.stored && <Live thing={t} />}
              {!applied.stored && t.line !== undefined && (
                <button type="button" class="plain" onClick={() => goTo(t.line!)}>
                  Line {t.line}
                </button>
              )}
            </div>
            <Consequence thing={t} />
            {t.diff && (
              <details open={changed.length <= fewChanges && !applied.stored && t.outcome === "updated"}>
                <summary>{t.outcome === "created" ? "Whole document" : "Changes"}</summary>
                <Patch text={t.diff} label={"Changes to " + t.name} />
              </details>
            )}
          </li>
        ))}
      </ul>
      {changed.length > mostShown && <p class="more">and {counted(changed.length - mostShown, "more change")}</p>}
      {same.length > 0 && changed.length > 0 && (
        <p class="soft">
          Unchanged:{" "}
          {same
            .slice(0, 10)
            .map((t) => t.name)
            .join(", ")}
          {same.length > 10 && ` and ${count(same.length - 10)} more`}
        </p>
      )}
    </>
  );
}

function addressOf(t: AppliedThing): string {
  if (t.kind === "deployment") return deploymentHref(t.name);
  if (t.kind === "cluster") return clusterHref(t.name);
  return t.kind === "package" ? href(["packages"], { q: t.name }) : "";
}

function Name({ thing, linked }: { thing: AppliedThing; linked: boolean }) {
  const address = linked ? addressOf(thing) : "";
  return address ? <a href={address}>{thing.name}</a> : <strong>{thing.name}</strong>;
}

/** The live state of a resource that was just applied. */
function Live({ thing }: { thing: AppliedThing }) {
  const { byKey } = useStore(deployments);
  const known = useStore(clusters);
  if (thing.kind === "deployment") {
    const summary = byKey.get(thing.name);
    return summary ? <Mark look={lookOfDeployment(summary)} /> : null;
  }
  const cluster = thing.kind === "cluster" ? known.find((c) => c.name === thing.name) : undefined;
  return cluster ? <Mark look={lookOf(cluster.health.status)} /> : null;
}

const mostPlans = 5;

/** The planned changes to units, also those of a package's deployments that the YAML does not name. */
function Consequence({ thing }: { thing: AppliedThing }) {
  const others = [...(thing.others ?? [])].sort((a, b) => Number(isHeld(b)) - Number(isHeld(a)));
  const held = others.filter(isHeld).length;
  return (
    <>
      {thing.plan && <Units plan={thing.plan} />}
      {others.length > 0 && (
        <p>
          {held < others.length && `This starts a rollout of ${counted(others.length - held, "deployment")}. `}
          {held > 0 && `The change of ${counted(held, "deployment")} is held. `}
          The YAML does not name these: {listed(others.map((o) => o.id), mostPlans)}
        </p>
      )}
      {others.slice(0, mostPlans).map((o) => (
        <div key={o.id} class="plan">
          <h3>{o.id}</h3>
          <Units plan={o} />
        </div>
      ))}
      {others.slice(mostPlans).map((o) => (
        <Removals key={o.id} plan={o} of={o.id} />
      ))}
      {(thing.omitted ?? 0) > 0 && <p class="note">This preview leaves out {counted(thing.omitted!, "more deployment")}.</p>}
    </>
  );
}
