import { deploymentPath } from "./api";
import { clusterPath } from "./clusterdetails";
import { Confirm, dryRun } from "./confirm";
import { Edit } from "./draft";
import { count, counted, listed } from "./parts";
import { deploymentHref } from "./route";
import type { DrainPlan } from "./types";

const mostNamed = 12;

/** Shows where everything in a cluster would go, and sends it there. */
export function Drain({ name, close }: { name: string; close: () => void }) {
  return (
    <Confirm
      title={"Drain " + name}
      command={"oprc-pm drain " + name}
      kind="clusters"
      close={close}
      preview={() => dryRun<DrainPlan>("POST", clusterPath(name) + "/drain")}
      action={({ moves }) => ({ name: "Drain " + name, destroys: moves.some((m) => m.stops) })}
    >
      {(plan) => <Moves name={name} plan={plan} />}
    </Confirm>
  );
}

function Moves({ name, plan: { moves, omitted } }: { name: string; plan: DrainPlan }) {
  const stay = moves.filter((m) => m.stays);
  const stop = moves.filter((m) => m.stops).map((m) => m.deployment);
  const go = moves.filter((m) => !m.stays && !m.stops);
  return (
    <>
      {moves.length === 0 && <p>Nothing runs there. Nothing new will be placed there either.</p>}
      {stop.length > 0 && (
        <p class="reason bad">
          This stops {listed(stop)} in {name}, and no other cluster takes over. Objects on volumes stay on their claims, and serve again after Stop draining.
        </p>
      )}
      {go.length > 0 && <p>{summaryOf(go)}</p>}
      {stay.length > 0 && (
        <>
          {go.length === 0 && <p>Nothing can move yet. The cluster takes no new units, and its deployments leave as soon as they can.</p>}
          <p class="warn">{counted(stay.length, "deployment")} can't leave:</p>
          <ul>
            {stay.slice(0, mostNamed).map((m) => (
              <li key={m.deployment}>
                <a href={deploymentHref(m.deployment)}>{m.deployment}</a>: {m.stays}
                <p>
                  <Edit kind="deployment" name={m.deployment} path={deploymentPath(m.deployment)} main={false} named />
                </p>
              </li>
            ))}
            {stay.length > mostNamed && <li>and {count(stay.length - mostNamed)} more</li>}
          </ul>
          <p>
            A deployment that can't leave keeps running here. If no other cluster fits, connect one that does, or make the deployment need fewer clusters: for example, remove {name} from its{" "}
            <code>target_envs</code>.
          </p>
        </>
      )}
      {omitted > 0 && <p class="note">This preview leaves out {counted(omitted, "more deployment")}.</p>}
    </>
  );
}

/** 38 deployments move: 20 to core-1, 18 to edge-2. */
function summaryOf(moves: DrainPlan["moves"]): string {
  const targets = new Map<string, number>();
  for (const target of moves.flatMap((m) => m.to)) targets.set(target, (targets.get(target) ?? 0) + 1);
  const named = [...targets].sort((a, b) => b[1] - a[1]);
  const where = named.slice(0, 6).map(([target, n]) => `${count(n)} to ${target}`);
  if (named.length > 6) where.push(`others to ${counted(named.length - 6, "more cluster")}`);
  const words = `${counted(moves.length, "deployment")} ${moves.length === 1 ? "moves" : "move"}`;
  return where.length ? `${words}: ${where.join(", ")}.` : `${words} away. No other cluster needs a new unit.`;
}
