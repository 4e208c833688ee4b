import { deploymentPath, read } from "./api";
import { Said, count, counted } from "./parts";
import { useRead } from "./read";
import { clusterHref, deploymentHref } from "./route";
import type { Deployment, Stage, ResourceRollout } from "./types";

const stages: [Stage, string][] = [
  ["new", "New revision"],
  ["failed", "Failed"],
  ["moving", "In progress"],
  ["next", "Next"],
  ["old", "Old revision"],
  ["empty", "No unit yet"],
];

/** With more clusters, each stage is one segment. */
const mostSegments = 40;
const mostNames = 4;

/** A rollout as a row of segments, one for each cluster. It names the deployment, unless the page does. */
export function Rollout({ name, named, rollout }: { name: string; named: boolean; rollout: ResourceRollout }) {
  const of = named ? name : "";
  const { revision, phase, message, steps } = rollout;
  const groups = stages.map(([stage, word]) => ({ stage, word, clusters: steps.filter((s) => s.stage === stage).map((s) => s.cluster) })).filter((g) => g.clusters.length > 0);
  const sizeOf = (stage: Stage): number => groups.find((g) => g.stage === stage)?.clusters.length ?? 0;
  // The phase stays Progressing until the deadline passes, so it alone would hide a failure.
  const failing = phase === "Progressing" ? sizeOf("failed") : 0;
  return (
    <section class="rollout card" aria-label={`Rollout of ${of || "revision " + revision}`}>
      <p>
        {of && <a href={deploymentHref(of)}>{of}</a>}{" "}
        <strong class={phase === "Failed" || failing ? "bad" : undefined}>
          Rollout of revision {revision}: {failing ? `failing in ${counted(failing, "cluster")}` : phase.toLowerCase()}
          {message && ";"}
        </strong>{" "}
        <span class="soft">
          <Said text={message ?? ""} />
        </span>
      </p>
      {failing > 0 && sizeOf("next") > 0 && <Outlook name={name} revision={revision} />}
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

/** Says whether a failing revision will reach further clusters. Only the deployment's document has the policy. */
function Outlook({ name, revision }: { name: string; revision: number }) {
  const { value } = useRead(async () => (await read<Deployment>(deploymentPath(name))).body, [name, revision]);
  if (!value) return null;
  const { on_failure: action, progress_deadline: deadline = "10m" } = value.rollout ?? {};
  const returns = action === "rollback" || value.rollback_on_partial;
  return action === "continue" && !returns ? (
    <p class="warn">
      Further waves may start despite the failure, because the deployment sets <code>on_failure: continue</code>. Pause the rollout to prevent that.
    </p>
  ) : (
    <p>
      No further wave starts while a cluster fails. After {deadline} without progress, the rollout {returns ? "is rolled back" : "stops"}.
    </p>
  );
}
