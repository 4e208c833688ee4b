import { useState } from "preact/hooks";
import { Dialog } from "./actions";
import { ApiError, read, send } from "./api";
import { clusterPath, labelsOf } from "./clusterdetails";
import { quote } from "./invoke";
import { Failure, Loading } from "./parts";
import { useRead } from "./read";
import type { Cluster, Deployment, Placement, Unit } from "./types";

type Labels = Record<string, string>;

/** Reads one KEY=VALUE from each line. It returns null if a line has another form. */
function parse(text: string): Labels | null {
  const pairs = text.split("\n").map((line) => line.trim()).filter(Boolean).map((line) => /^([^=\s]+)\s*=\s*(\S*)$/.exec(line));
  return pairs.every((pair) => pair !== null) ? Object.fromEntries(pairs.map((pair) => [pair[1], pair[2]])) : null;
}

/** Whether a placement admits a cluster with these labels, as in crm/plan. */
function fits({ selector = {}, requirements = [] }: Placement, labels: Labels): boolean {
  const satisfies = ({ key, operator, values = [] }: (typeof requirements)[number]): boolean => {
    const has = Object.hasOwn(labels, key);
    const isIn = has && values.includes(labels[key]!);
    return { In: isIn, NotIn: !isIn, Exists: has, DoesNotExist: !has }[operator];
  };
  return Object.entries(selector).every(([key, value]) => labels[key] === value) && requirements.every(satisfies);
}

/** The deployments in a cluster. The preview leaves out those beyond the first page of its units. */
async function readDeployments(cluster: string): Promise<Deployment[]> {
  const keys = new Set((await read<Unit[]>(clusterPath(cluster) + "/units")).body.map((u) => u.deployment_key));
  return Promise.all([...keys].map(async (key) => (await read<Deployment>("/api/v1/deployments/" + encodeURIComponent(key))).body));
}

/** Edits the labels of a cluster, and says which deployments would leave it. */
export function LabelDialog({ cluster, close }: { cluster: Cluster; close: () => void }) {
  const [before] = useState<Labels>(cluster.labels ?? {});
  const [text, setText] = useState(labelsOf(cluster).join("\n"));
  const { value: here, error, retry } = useRead(() => readDeployments(cluster.name), [cluster.name]);
  const after = parse(text);
  const leaving = (here ?? []).filter((d) => after && fits(d.placement ?? {}, before) && !fits(d.placement ?? {}, after));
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
      ready={here !== null}
      held={changes.length === 0}
      act={{ name: "Save the labels", kind: "clusters", destroys: leaving.length > 0, run: save }}
    >
      <p>Write one KEY=VALUE on each line. A deployment that runs everywhere comes to this cluster if the labels fit its selector.</p>
      <textarea class="labels" aria-label="Labels" rows={5} spellcheck={false} value={text} onInput={(e) => setText(e.currentTarget.value)} />
      {!after && <p class="note">Each line must have the form KEY=VALUE.</p>}
      {leaving.length > 0 && <p class="note">These deployments would leave this cluster: {leaving.map((d) => d.key).join(", ")}. Objects on volumes stay on their claims.</p>}
      {error ? <Failure error={error} retry={retry} /> : !here && <Loading />}
    </Dialog>
  );
}
