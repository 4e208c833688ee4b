import { useState } from "preact/hooks";
import { Dialog } from "./actions";
import { ApiError, read, send } from "./api";
import { clusterPath, labelsOf } from "./clusterdetails";
import { quote } from "./invoke";
import { Failure, Loading } from "./parts";
import { useCalm, useRead } from "./read";
import type { Applied, Cluster, ClusterEffects } from "./types";

type Labels = Record<string, string>;

/** Reads one KEY=VALUE from each line. It returns null if a line has another form, or an empty value that the cluster did not have before. */
function parse(text: string, before: Labels): Labels | null {
  const pairs = text.split("\n").map((line) => line.trim()).filter(Boolean).map((line) => /^([^=\s]+)\s*=\s*(\S*)$/.exec(line));
  if (!pairs.every((pair) => pair !== null) || pairs.some((pair) => pair[2] === "" && before[pair[1]!] !== "")) return null;
  return Object.fromEntries(pairs.map((pair) => [pair[1], pair[2]]));
}

/** Asks the node what new labels would cause. */
async function readEffects(cluster: string, labels: Labels): Promise<ClusterEffects> {
  const { body } = await read<Cluster>(clusterPath(cluster));
  const response = await send("/api/v1/apply?dry_run=true", {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ clusters: [{ ...body, labels }] }),
  });
  return ((await response.json()) as Applied).things[0]!.effects!;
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
  const [before] = useState<Labels>(cluster.labels ?? {});
  const [text, setText] = useState(labelsOf(cluster).join("\n"));
  const after = parse(text, before);
  const asked = useCalm(text, 400);
  const { value, error, retry } = useRead(async () => ({ asked, effects: await readEffects(cluster.name, parse(asked, before) ?? before) }), [cluster.name, asked]);
  const preview = value?.asked === text ? value : null;
  const set = Object.entries(after ?? {}).filter(([key, value]) => before[key] !== value).map((pair) => pair.join("="));
  const removed = Object.keys(before).filter((key) => after && !Object.hasOwn(after, key)).map((key) => key + "-");
  const changes = [...set, ...removed];
  const save = async (): Promise<void> => {
    const { body } = await read<Cluster>(clusterPath(cluster.name));
    if (labelsOf(body).sort().join() !== labelsOf({ ...body, labels: before }).sort().join()) throw new ApiError("Somebody has changed the labels meanwhile. Close this, and open it again.", 409);
    await send(clusterPath(cluster.name), {
      method: "PUT",
      headers: { "Content-Type": "application/json", "If-Match": `"${body.resource_version}"` },
      body: JSON.stringify({ ...body, labels: after }),
    });
  };
  return (
    <Dialog
      title={`Labels of ${cluster.name}`}
      command={["oprc-pm label clusters", cluster.name, ...(changes.length > 0 ? changes.map(quote) : ["KEY=VALUE"]), "--overwrite"].join(" ")}
      close={close}
      ready
      held={changes.length === 0 || !preview}
      act={{ name: "Save the labels", kind: "clusters", destroys: preview?.effects.leaves !== undefined, run: save }}
    >
      <p>Write one KEY=VALUE on each line. A deployment that runs everywhere comes to this cluster if the labels fit its selector.</p>
      <textarea class="labels" aria-label="Labels" rows={5} spellcheck={false} value={text} onInput={(e) => setText(e.currentTarget.value)} />
      {!after && <p class="note">Each line must have the form KEY=VALUE.</p>}
      {error ? <Failure error={error} retry={retry} /> : preview ? <Effects of={preview.effects} /> : <Loading />}
    </Dialog>
  );
}
