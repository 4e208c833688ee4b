import type { ComponentChildren } from "preact";
import { type Kind, Opener } from "./actions";
import type { ApiError } from "./api";
import { Confirm, dryRun } from "./confirm";
import { counted, listed } from "./parts";
import type { DeletionPlan } from "./types";

const mostNamed = 12;

/** The button that deletes a resource. If that removes others too, or loses objects, the user must type the name. */
export function Removal({ kind, name, path, command, next, inUse }: {
  kind: Kind & ("packages" | "deployments" | "clusters");
  name: string;
  path: string;
  command: string;
  /** The page that comes afterwards; "": this one. */
  next: string;
  /** What to do if the server refuses because it is still in use. The command then gets --force. */
  inUse?: (refusal: ApiError) => ComponentChildren;
}) {
  const isHarmful = (plan: DeletionPlan): boolean => plan.deployments.length > 0 || !!plan.publications || plan.units > (plan.claims?.length ?? 0);
  const dialog = (close: () => void) => (
    <Confirm
      title={`Delete ${kind.slice(0, -1)} ${name}`}
      command={(_, error) => (inUse && error?.status === 409 ? command + " --force" : command)}
      kind={kind}
      close={close}
      preview={() => dryRun<DeletionPlan>("DELETE", path)}
      action={(plan) => ({ name: "Delete " + name, destroys: true, guard: isHarmful(plan) ? name : "" })}
      refusal={(error) => error.status === 409 && inUse?.(error)}
      done={() => next && (location.hash = next)}
    >
      {(plan) => <Deleted plan={plan} />}
    </Confirm>
  );
  return (
    <Opener kind={kind} look="danger" dialog={dialog}>
      Delete…
    </Opener>
  );
}

function Deleted({ plan: { deployments, omitted, units, clusters, claims, offline, publications, message } }: { plan: DeletionPlan }) {
  const many = deployments.length + omitted;
  const fate = !claims ? " The objects there are lost." : units > claims.length ? " Any objects in memory are lost." : "";
  return (
    <>
      {many > 0 && (
        <p>
          {counted(many, "deployment")} {many === 1 ? "goes" : "go"} with it: {deployments.slice(0, mostNamed).join(", ")}
          {many > mostNamed && ` and ${counted(many - mostNamed, "other")}`}.
        </p>
      )}
      {units > 0 ? <p class="reason bad">{`This stops ${counted(units, "unit")} in ${clusters.length > mostNamed ? counted(clusters.length, "cluster") : clusters.join(", ")}.${fate}`}</p> : <p>No running units are affected.</p>}
      {publications && <p class="note">These publications are deleted, with their histories: {listed(publications)}.</p>}
      {offline && <p class="note">The deletion ends only when these offline clusters have returned: {listed(offline)}.</p>}
      {claims && (
        <p>
          Objects on volumes stay. To delete them too: <code>kubectl delete pvc {claims.join(" ")}</code>
        </p>
      )}
      {message && <p class="note">{message}.</p>}
    </>
  );
}
