import { Lack, Opener } from "./actions";
import { deploymentPath, get, post } from "./api";
import { Confirm, type Preview } from "./confirm";
import { Members, subjectOf } from "./group";
import { Differences, readRevisions } from "./history";
import { byName } from "./names";
import { Said, count, counted, isSaid } from "./parts";
import { clusterHref, deploymentHref } from "./route";
import type { Deployment, Group, ResourceRollout, Revision, Stage } from "./types";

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

/** A rollout as a row of segments, one for each cluster. It names the deployment, unless the page does. said is the page's own text. */
export function Rollout({ name, named, rollout, said }: { name: string; named: boolean; rollout: ResourceRollout; said: string }) {
  const group = rollout.group ? { name: rollout.group, members: [...(rollout.members ?? [name])].sort(byName) } : undefined;
  const of = named || group ? subjectOf(name, group) : "";
  const { revision, phase, reason, steps } = rollout;
  const message = isSaid(rollout.message, said) ? "" : rollout.message;
  const canaries = new Set(steps.filter((s) => s.canary).map((s) => s.cluster));
  const waves = steps.reduce((most, s) => Math.max(most, s.wave ?? 0), 0);
  const groups = stages.map(([stage, word]) => ({ stage, word, clusters: steps.filter((s) => s.stage === stage).map((s) => s.cluster).sort(byName) })).filter((g) => g.clusters.length > 0);
  // The phase stays Progressing until the deadline passes, so it alone would hide a failure.
  const failing = phase === "Progressing" ? steps.filter((s) => s.stage === "failed").length : 0;
  return (
    <section class="rollout card" aria-label={`Rollout of ${of || "revision " + revision}`}>
      <p>
        {group ? (
          <>
            Group {group.name} (<Members group={group} open={named ? undefined : name} />)
          </>
        ) : (
          named && <a href={deploymentHref(name)}>{name}</a>
        )}{" "}
        <strong class={phase === "Failed" || failing ? "bad" : undefined}>
          Rollout of revision {revision}: {failing ? `failing in ${counted(failing, "cluster")}` : asksForApproval(reason) ? "needs approval" : phase.toLowerCase()}
          {message && ";"}
        </strong>{" "}
        <span class="soft">
          <Said text={message ?? ""} />
          {waves > 1 && ` (${count(waves)} waves to come)`}
        </span>
      </p>
      {asksForApproval(reason) && <Approve name={name} group={group} revision={revision} named={named} />}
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

/** Opens the dialog that approves a revision. */
export function Approve({ name, group, revision, named }: { name: string; group: Group | undefined; revision: number; named: boolean }) {
  return (
    <div class="approve">
      <Opener kind="deployments" look="main" dialog={(close) => <Approval name={name} group={group} close={close} />}>
        Approve revision {revision}
        {(named || group) && ` of ${subjectOf(name, group)}`}…
      </Opener>{" "}
      <Lack kind="deployments" what="approve it" />
    </div>
  );
}

/** The revisions before one, the newest first. A new member of a group has none of its own. */
async function readEarlier(keys: string[], revision: number): Promise<Revision[]> {
  const all = await Promise.all(keys.map(readRevisions));
  return all.flat().filter((r) => r.revision < revision).sort((a, b) => b.revision - a.revision);
}

/** The revision that waits, and the one that the other clusters run. The server refuses to approve any but the newest. */
async function previewApproval(name: string, group: Group | undefined): Promise<Preview<{ revision: number; waits: boolean; good: number | undefined }>> {
  const { revision = 0, reason } = (await get<Deployment>(deploymentPath(name))).rollout_status ?? {};
  const earlier = await readEarlier(group?.members ?? [name], revision);
  return {
    shown: { revision, waits: asksForApproval(reason), good: (earlier.find((r) => r.good_since) ?? earlier[0])?.revision },
    confirm: () => post(deploymentPath(name, "resume"), { revision }),
  };
}

/** Shows how a revision differs from the one that the other clusters run. */
function Approval({ name, group, close }: { name: string; group: Group | undefined; close: () => void }) {
  return (
    <Confirm
      title={(shown) => `Approve ${shown ? "revision " + shown.revision : "the revision"} of ${subjectOf(name, group)}`}
      command={(shown) => `oprc-pm rollout resume ${name} --revision ${shown?.revision ?? "N"}`}
      kind="deployments"
      close={close}
      preview={() => previewApproval(name, group)}
      action={({ waits }) => (waits ? { name: "Approve" } : null)}
    >
      {({ revision, waits, good }) =>
        !waits ? (
          <p class="note">Revision {revision} does not wait for an approval now.</p>
        ) : (
          good && (
            <>
              <p>
                {group && "The approval covers all members. "}The other clusters run revision {good}. They then get these changes:
              </p>
              <Differences name={name} group={group} from={good} to={revision} />
            </>
          )
        )
      }
    </Confirm>
  );
}
