import { clusters } from "./live";
import { capital, counted, listed } from "./parts";
import type { Plan } from "./types";

// What a change does to the units of a deployment. An apply, a promotion and a rollback all show it in this way.

/** The steps that stop and remove a unit, without the removals that are already under way. */
export const removalsOf = (plan: Plan | undefined) => plan?.changes?.filter((c) => c.action === "remove" && !c.under_way) ?? [];

/** Whether a change waits for a person before it reaches its clusters. */
export const isHeld = (plan: Plan): boolean => !!(plan.paused || plan.waits);

/** What each action of a plan means for a cluster. */
const deeds: Record<string, string> = {
  create: "gets a unit",
  replace: "gets a new unit in place of the old one",
  change: "changes its unit in place",
  keep: "keeps its unit",
};

/** A step of a plan in words. Only for the platform's CRM, which speaks gRPC, does the planner make sure that the data grid stays. */
function deedText({ cluster, action }: { cluster: string; action: string }): string {
  const keeps = action === "change" && clusters.value.find((c) => c.name === cluster)?.protocol === "grpc";
  return `${cluster} ${deeds[action] ?? action}${keeps ? " and keeps its objects" : ""}`;
}

const mostSteps = 8;

/** The waves in their order, with the approval at its place. */
function wavesText(waves: NonNullable<Plan["waves"]>): string {
  const steps = waves.flatMap((w, i) => {
    const names = listed(w.clusters) + (w.offline ? " (offline now)" : w.canary ? " (canary)" : "");
    return w.canary && !waves[i + 1]?.canary ? [names, "your approval"] : [names];
  });
  return steps.slice(0, mostSteps).join("; then ") + (steps.length > mostSteps ? `; then ${counted(steps.length - mostSteps, "more step")}` : "");
}

/** Removals stand out, because they stop something that runs. of names the deployment, unless a heading does. */
export function Removals({ plan, of }: { plan: Plan; of?: string }) {
  const removed = removalsOf(plan);
  if (removed.length === 0) return null;
  const fates = [...new Set(removed.flatMap((c) => (c.holds_objects && c.reason ? capital(c.reason) + "." : [])))];
  return (
    <p class="reason bad">
      <strong>
        This stops and removes {counted(removed.length, "unit")}
        {of && ` of ${of}`} in {listed(removed.map((c) => c.cluster))}.
      </strong>{" "}
      <span>{fates.slice(0, mostSteps).join(" ")}</span>
    </p>
  );
}

/** The planned changes to the units of one deployment: removals first, then the other steps, their order, and what they wait for. */
export function Units({ plan }: { plan: Plan }) {
  const steps = plan.changes ?? [];
  const told = steps.filter((c) => c.action !== "remove").map(deedText);
  const isIdle = steps.every((c) => c.action === "keep");
  const notes = [
    plan.message,
    !plan.message?.includes(plan.shortfall ?? "") && plan.shortfall,
    plan.paused && !isIdle && "The rollout is paused, so no cluster changes until you resume it.",
    ...(plan.held ?? []).map(capital),
    plan.waits && "Waiting: " + plan.waits,
  ];
  return (
    <>
      <Removals plan={plan} />
      {isIdle ? !plan.message && <p>No unit changes.</p> : told.length > 0 && <p>{listed(told)}.</p>}
      {plan.waves && <p>Order: {wavesText(plan.waves)}.</p>}
      {notes.map((text) => text && <p class="note">{text}</p>)}
      <Ways of={plan.ways} />
    </>
  );
}

/** What can be done about a change that waits. */
export function Ways({ of }: { of: string[] | undefined }) {
  if (!of) return null;
  return (
    <ul class="ways">
      {of.map((way) => (
        <li key={way}>{way}</li>
      ))}
    </ul>
  );
}
