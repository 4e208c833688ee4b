import { useState } from "preact/hooks";
import { get } from "./api";
import { clusterPath, labelsOf } from "./clusterdetails";
import { Confirm, type Preview, dryRun } from "./confirm";
import { quote } from "./invoke";
import type { Applied, Cluster, ClusterEffects } from "./types";

type Labels = Record<string, string>;

/** Reads one KEY=VALUE from each line. It returns null if a line has another form, or an empty value that the cluster did not have before. */
function parse(text: string, before: Labels): Labels | null {
  const pairs = text.split("\n").map((line) => line.trim()).filter(Boolean).map((line) => /^([^=\s]+)\s*=\s*(\S*)$/.exec(line));
  if (!pairs.every((pair) => pair !== null) || pairs.some((pair) => pair[2] === "" && before[pair[1]!] !== "")) return null;
  return Object.fromEntries(pairs.map((pair) => [pair[1], pair[2]]));
}

/** Previews the user's changes on the labels that the cluster has now, so that those of a colleague stay. */
async function previewLabels(name: string, set: Labels, removed: string[]): Promise<Preview<{ labels: string[]; effects: ClusterEffects }>> {
  const cluster = await get<Cluster>(clusterPath(name));
  cluster.labels = Object.fromEntries(Object.entries({ ...cluster.labels, ...set }).filter(([key]) => !removed.includes(key)));
  const preview = await dryRun<Applied>("POST", "/api/v1/apply", { clusters: [cluster] });
  return { ...preview, shown: { labels: labelsOf(cluster), effects: preview.shown.things[0]!.effects! } };
}

/** Says which deployments would come to a cluster, and which would leave it. */
function Effects({ of }: { of: ClusterEffects }) {
  return (
    <>
      {of.comes && <p class="note">These deployments would come to this cluster: {of.comes.join(", ")}.</p>}
      {of.leaves && <p class="note">These deployments would leave this cluster: {of.leaves.map((d) => d.deployment).join(", ")}. Objects on volumes stay on their claims.</p>}
    </>
  );
}

/** Edits the labels of a cluster, and says what that would cause. */
export function LabelDialog({ cluster, close }: { cluster: Cluster; close: () => void }) {
  const before = cluster.labels ?? {};
  const [text, setText] = useState(labelsOf(cluster).join("\n"));
  const after = parse(text, before);
  const set = Object.entries(after ?? {}).filter(([key, value]) => before[key] !== value);
  const removed = Object.keys(before).filter((key) => after && !Object.hasOwn(after, key));
  const changes = [...set.map((pair) => pair.join("=")), ...removed.map((key) => key + "-")];
  const form = (
    <>
      <p>Write one KEY=VALUE on each line. A deployment that runs everywhere comes to this cluster if the labels fit its selector.</p>
      <textarea aria-label="Labels" rows={5} spellcheck={false} value={text} onInput={(e) => setText(e.currentTarget.value)} />
      {!after && <p class="note">Each line must have the form KEY=VALUE.</p>}
    </>
  );
  return (
    <Confirm
      title={`Labels of ${cluster.name}`}
      command={["oprc-pm label clusters", cluster.name, ...(changes.length > 0 ? changes.map(quote) : ["KEY=VALUE"]), "--overwrite"].join(" ")}
      kind="clusters"
      close={close}
      form={form}
      inputs={changes}
      preview={() => (changes.length > 0 ? previewLabels(cluster.name, Object.fromEntries(set), removed) : null)}
      action={({ effects }) => ({ name: "Save the labels", destroys: effects.leaves !== undefined })}
    >
      {({ labels, effects }) => (
        <>
          <p>The cluster then has {labels.length > 0 ? labels.join(", ") : "no labels"}.</p>
          <Effects of={effects} />
        </>
      )}
    </Confirm>
  );
}
