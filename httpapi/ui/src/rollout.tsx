import { Act, Lack, useDoing } from "./actions";
import { deploymentPath, read, send } from "./api";
import { Failure, Said, count, counted } from "./parts";
import { useRead } from "./read";
import { clusterHref, deploymentHref } from "./route";
import type { Deployment, Stage, ResourceRollout } from "./types";

const stages: [Stage, string][] = [
  ["new", "New revision"],
  ["soaking", "Soaking"],
  ["failed", "Failing"],
  ["moving", "In progress"],
  ["next", "Next"],
  ["old", "Old revision"],
  ["empty", "No unit yet"],
  ["behind", "Offline and behind"],
];

export const asksForApproval = (reason: string | undefined): boolean => reason === "AwaitingApproval" || reason === "NoCanary";

/** With more clusters, each stage is one segment. */
const mostSegments = 40;
const mostNames = 4;

/** A rollout as a row of segments, one for each cluster. It names the deployment, unless the page does. */
export function Rollout({ name, named, rollout }: { name: string; named: boolean; rollout: ResourceRollout }) {
  const of = named ? name : "";
  const { revision, phase, reason, message, steps } = rollout;
  const canaries = new Set(steps.filter((s) => s.canary).map((s) => s.cluster));
  const waves = steps.reduce((most, s) => Math.max(most, s.wave ?? 0), 0);
  const groups = stages.map(([stage, word]) => ({ stage, word, clusters: steps.filter((s) => s.stage === stage).map((s) => s.cluster) })).filter((g) => g.clusters.length > 0);
  const sizeOf = (stage: Stage): number => groups.find((g) => g.stage === stage)?.clusters.length ?? 0;
  // The phase stays Progressing until the deadline passes, so it alone would hide a failure.
  const failing = phase === "Progressing" ? sizeOf("failed") : 0;
  return (
    <section class="rollout card" aria-label={`Rollout of ${of || "revision " + revision}`}>
      <p>
        {of && <a href={deploymentHref(of)}>{of}</a>}{" "}
        <strong class={phase === "Failed" || failing ? "bad" : undefined}>
          Rollout of revision {revision}: {failing ? `failing in ${counted(failing, "cluster")}` : asksForApproval(reason) ? "needs approval" : phase.toLowerCase()}
          {message && ";"}
        </strong>{" "}
        <span class="soft">
          <Said text={message ?? ""} />
          {waves > 1 && ` (${count(waves)} waves to come)`}
        </span>
      </p>
      {failing > 0 && sizeOf("next") > 0 && <Outlook name={name} revision={revision} />}
      {asksForApproval(reason) && <Approve name={name} revision={revision} named={named} />}
      <div class="segments" aria-hidden="true">
        {steps.length <= mostSegments
          ? steps.map((s) => <i key={s.cluster} class={"is-" + s.stage} title={s.cluster} />)
          : groups.map((g) => <i key={g.stage} class={"is-" + g.stage} style={{ flexGrow: g.clusters.length }} />)}
      </div>
      <ul class="legend">
        {groups.map(({ stage, word, clusters }) => (
          <li key={stage}>
            <i class={"is-" + stage} />
            <span>
              <span class={stage === "failed" ? "bad" : undefined}>{word}:</span>{" "}
              {clusters.slice(0, mostNames).map((cluster, i, shown) => (
                <span key={cluster} class="item">
                  <a href={clusterHref(cluster)}>{cluster}</a>
                  {canaries.has(cluster) && " (canary)"}
                  {i < shown.length - 1 && ","}
                </span>
              ))}
              {clusters.length > mostNames && `and ${count(clusters.length - mostNames)} more`}
            </span>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Approves the revision that is shown. The server refuses if another one has replaced it. */
export function Approve({ name, revision, named }: { name: string; revision: number; named: boolean }) {
  const { busy, error, run } = useDoing();
  const approve = async (): Promise<void> => {
    await send(deploymentPath(name, "resume"), { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ revision }) });
  };
  return (
    <>
      <p class="approve">
        <Act kind="deployments" look="main" busy={busy} onClick={() => void run(approve)}>
          Approve revision {revision}
          {named && ` of ${name}`}
        </Act>{" "}
        <Lack kind="deployments" what="approve it" />
      </p>
      {error && <Failure error={error} />}
    </>
  );
}

/** Says whether a failing revision will reach further clusters. Only the deployment's document has the policy. */
function Outlook({ name, revision }: { name: string; revision: number }) {
  const { value } = useRead(async () => (await read<Deployment>(deploymentPath(name))).body, [name, revision]);
  if (!value) return null;
  const { on_failure: action, progress_deadline: deadline = "10m", check } = value.rollout ?? {};
  const returns = action === "rollback" || value.rollback_on_partial;
  return action === "continue" && !returns ? (
    <p class="warn">
      Further waves may start despite the failure, because the deployment sets <code>on_failure: continue</code>. Pause the rollout to prevent that.
    </p>
  ) : (
    <p>
      No further wave starts while a cluster fails. After {deadline} without progress{check && ", or three failed checks in a row"}, the rollout {returns ? "is rolled back" : "stops"}.
    </p>
  );
}
