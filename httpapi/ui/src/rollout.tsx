import { Said, count, counted } from "./parts";
import { clusterHref, deploymentHref } from "./route";
import type { Stage, ResourceRollout } from "./types";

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

/** A rollout as a row of segments, one for each cluster. of names the deployment, unless the page does. */
export function Rollout({ of, rollout }: { of: string; rollout: ResourceRollout }) {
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
      {failing > 0 && sizeOf("next") > 0 && <p>By default, no further wave starts while a cluster fails, and the rollout stops at its progress deadline.</p>}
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
              {clusters.slice(0, mostNames).map((name, i, named) => (
                <span key={name} class="item">
                  <a href={clusterHref(name)}>{name}</a>
                  {i < named.length - 1 && ","}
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
