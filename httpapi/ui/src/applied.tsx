import { Waits, deedText } from "./cells";
import { Patch } from "./code";
import { deployments, clusters } from "./live";
import { Mark, Said, capital, count, counted, lookOf, lookOfDeployment } from "./parts";
import { clusterHref, deploymentHref, href } from "./route";
import { useStore } from "./store";
import type { Applied, AppliedPlan, AppliedThing, Problem } from "./types";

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
              <Said text={p.message.replace(/ \(line \d+(, column \d+)?\)$/, "")} />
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

/** The steps that stop and remove a unit, without the removals that are already under way. */
const removalsOf = (plan: AppliedPlan | undefined): AppliedPlan["changes"] => plan?.changes.filter((c) => c.action === "remove" && !c.under_way) ?? [];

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

/** The planned changes to units. */
function Consequence({ thing }: { thing: AppliedThing }) {
  const others = thing.others ?? [];
  const named = others.slice(0, 5).map((o) => o.id);
  return (
    <>
      {thing.plan && <Units plan={thing.plan} />}
      {thing.kind === "package" && (thing.rolls ?? 0) > 0 && (
        <p>
          This starts a rollout of {counted(thing.rolls!, "deployment")}.
          {named.length > 0 && ` The YAML does not name these: ${named.join(", ")}${others.length > named.length ? ` and ${count(others.length - named.length)} more` : ""}`}
        </p>
      )}
      {others.map((o) => (
        <Removals key={o.id} plan={o} of={o.id} />
      ))}
      {(thing.omitted ?? 0) > 0 && <p class="note">This preview leaves out {counted(thing.omitted!, "more deployment")}.</p>}
    </>
  );
}

const mostClusters = 8;
const list = (all: string[]): string => all.slice(0, mostClusters).join(", ") + (all.length > mostClusters ? ` and ${count(all.length - mostClusters)} more` : "");

/** Removals stand out, because they stop something that runs. of names the deployment, unless the heading does. */
function Removals({ plan, of }: { plan: AppliedPlan; of?: string }) {
  const removed = removalsOf(plan);
  if (removed.length === 0) return null;
  const fates = [...new Set(removed.flatMap((c) => (c.holds_objects && c.reason ? capital(c.reason) + "." : [])))];
  return (
    <p class="reason bad">
      <strong>
        This stops and removes {counted(removed.length, "unit")}
        {of && ` of ${of}`} in {list(removed.map((c) => c.cluster))}.
      </strong>{" "}
      <span>{fates.slice(0, mostClusters).join(" ")}</span>
    </p>
  );
}

/** The waves in their order, with the approval at its place. */
function wavesText(waves: NonNullable<AppliedPlan["waves"]>): string {
  const steps = waves.flatMap((w, i) => {
    const clusters = list(w.clusters) + (w.offline ? " (offline now)" : w.canary ? " (canary)" : "");
    return w.canary && !waves[i + 1]?.canary ? [clusters, "your approval"] : [clusters];
  });
  return steps.slice(0, mostClusters).join("; then ") + (steps.length > mostClusters ? `; then ${counted(steps.length - mostClusters, "more step")}` : "");
}

/** The planned changes to the units of one deployment, removals first. */
function Units({ plan }: { plan: AppliedPlan }) {
  const told = plan.changes.filter((c) => c.action !== "remove").map(deedText);
  return (
    <>
      <Removals plan={plan} />
      {told.length > 0 && <p>{list(told)}.</p>}
      {plan.waves && <p>Order: {wavesText(plan.waves)}.</p>}
      {[plan.message, plan.message?.includes(plan.shortfall ?? "") ? "" : plan.shortfall].map(
        (text, i) =>
          text && (
            <p class="note" key={i}>
              {text}
            </p>
          ),
      )}
      <Waits plan={plan} />
    </>
  );
}
