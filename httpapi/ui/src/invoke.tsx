import { useRef, useState } from "preact/hooks";
import { Act, Lack, useDoing } from "./actions";
import { ApiError, callStatus, deploymentPath, read, send, words } from "./api";
import { Empty, Failure, Mark, bytes } from "./parts";
import { Status, useRead } from "./read";
import { route } from "./route";
import { SiteChoice, useSite } from "./site";
import type { Deployment } from "./types";

export interface Method {
  name: string;
  stateless: boolean;
  /** For partition 0. ID stands for the object. */
  gateway_path: string;
  gateway_url?: string;
  /** It comes with a change that has not reached the data grid. */
  waits?: boolean;
}

export const readMethods = async (key: string): Promise<Method[]> => (await read<{ methods: Method[] }>(deploymentPath(key) + "?view=methods")).body.methods;

/** The query of a call. The command line has a flag for each member. */
type Target = Partial<Record<"object" | "cluster" | "partition", string>>;

interface Result {
  method: string;
  status: string;
  millis: number;
  payload: Uint8Array;
}

/** Sends a call once. Nothing repeats it, because the method may have run although no answer came. */
async function call(key: string, method: string, target: Target, data: string): Promise<Result> {
  const begun = performance.now();
  try {
    const response = await send(`${deploymentPath(key, "invoke", encodeURIComponent(method))}?${new URLSearchParams(target)}`, { method: "POST", body: data });
    const payload = new Uint8Array(await response.arrayBuffer());
    const status = response.headers.get(callStatus);
    if (status) return { method, status, payload, millis: Math.round(performance.now() - begun) };
  } catch (failure) {
    if (words(failure).requestId) throw failure; // a node answered, and says what happened
  }
  throw new ApiError("No answer came from the control plane. The method may have run: check that before you call it again.", 0);
}

const shownCharacters = 100_000;
const shownBytes = 1024;

export const hex = (data: Uint8Array): string => Array.from(data, (b) => b.toString(16).padStart(2, "0")).join(" ");

/** A payload as text, or in hexadecimal if it is no text. */
function shown(payload: Uint8Array): { text: string; note: string } {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(payload);
    if (!/[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/.test(text)) return { text: text.slice(0, shownCharacters), note: text.length > shownCharacters ? ", only the start is shown" : "" };
  } catch {
    // It is not UTF-8.
  }
  return { text: hex(payload.subarray(0, shownBytes)), note: `, binary, ${payload.length > shownBytes ? "the start " : ""}in hexadecimal` };
}

export const quote = (word: string): string => (/^[\w.:/-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);

function commandLine(key: string, method: string, target: Target, data: string): string {
  const command = `oprc-pm invoke ${quote(key)} ${quote(method)}` + Object.entries(target).map(([flag, value]) => ` --${flag} ${quote(value)}`).join("");
  if (data.startsWith("@")) return `printf %s ${quote(data)} | ${command} --data @-`; // @ would name a file
  return data ? `${command} --data ${quote(data)}` : command;
}

function gatewayAddress(method: Method, { object = "ID", partition = "0" }: Target): string {
  return (method.gateway_url ?? method.gateway_path).replace(/\/0(\/objects\/ID)?(?=\/invokes\/[^/]*$)/, (_, of) => `/${partition}${of ? "/objects/" + encodeURIComponent(object) : ""}`);
}

/** Calls a method of a deployment that runs in clusters. With only, it calls that one object. called follows every call, because a failed one may have changed the object too. */
export function Invoke({ document, clusters, only, called }: { document: Deployment; clusters: string[]; only?: Target; called?: () => void }) {
  const { key } = document;
  const reading = useRead(() => readMethods(key), [key], [document.resource_version]);
  const { value } = reading;
  const site = useSite();
  const [form, setForm] = useState({ method: route.value.query.get("method") ?? "", object: "", partition: "", data: "" });
  const [result, setResult] = useState<Result | null>(null);
  const { busy, error, run } = useDoing();
  const calling = useRef(false); // busy stops the button only with the next drawing
  const box = useRef<HTMLFormElement>(null);
  if (!value) return <Status of={reading} />;
  const methods = value.filter((m) => !only || !m.stateless);
  const method = methods.find((m) => m.name === form.method) ?? methods[0];
  if (!method) return <Empty>The class has no methods to call{only && " on an object"}.</Empty>;

  const partitions = method.stateless ? 1 : (document.odgm?.partition_count ?? 1);
  const cluster = site || clusters[0];
  const target: Target = only ?? {
    ...(!method.stateless && form.object && { object: form.object }),
    ...(cluster && (site || clusters.length > 1 || document.status?.sites) && { cluster }),
    ...(partitions > 1 && form.partition && { partition: form.partition }),
  };
  const field = (name: keyof typeof form, shows = form[name]) => ({
    name,
    value: shows,
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) => setForm((old) => ({ ...old, [name]: value })),
  });
  const invoke = async (click: MouseEvent): Promise<void> => {
    // A fast method has answered before the second click of a double click.
    if (calling.current || click.detail > 1 || !box.current?.reportValidity()) return;
    calling.current = true;
    setResult(null);
    await run(async () => setResult(await call(key, method.name, target, form.data)));
    calling.current = false;
    called?.();
  };
  return (
    <form class="invoke card" ref={box} onSubmit={(e) => e.preventDefault()}>
      <div class="tools">
        <label>
          Method
          <select {...field("method", method.name)}>
            {methods.map((m) => (
              <option key={m.name} value={m.name}>
                {m.waits ? `${m.name} (does not run yet)` : m.name}
              </option>
            ))}
          </select>
        </label>
        {!only && !method.stateless && (
          <label>
            Object
            <input {...field("object")} required placeholder="Its id; it need not exist yet" spellcheck={false} />
          </label>
        )}
        {!only && partitions > 1 && (
          <label>
            Partition
            <input {...field("partition")} type="number" min={0} max={partitions - 1} placeholder="0" />
          </label>
        )}
        {!only && (site || clusters.length > 1) && (
          <label>
            Cluster
            <SiteChoice clusters={clusters} chosen={cluster ?? ""} />
          </label>
        )}
      </div>
      <label>
        Data
        <textarea {...field("data")} rows={4} spellcheck={false} />
      </label>
      <div class="buttons">
        <Act kind="deployments" look="main" busy={busy} onClick={(click) => void invoke(click)}>
          Call
        </Act>
        <Lack kind="deployments" what="call methods" />
      </div>
      {error && <Failure error={error} />}
      <div role="status">{busy ? <span class="soft">Calling…</span> : result && <Answer {...result} />}</div>
      <p class="soft">
        Command line: <code>{commandLine(key, method.name, target, form.data)}</code>
      </p>
      <p class="soft">
        Gateway: <code>POST {gatewayAddress(method, target)}</code>
      </p>
    </form>
  );
}

function Answer({ method, status, millis, payload }: Result) {
  const { text, note } = shown(payload);
  return (
    <>
      <p>
        <Mark look={status === "OKAY" ? { word: status, sign: "check", tone: "good" } : { word: status, sign: "cross", tone: "bad" }} />{" "}
        <span class="soft">
          <code>{method}</code> answered in {millis} ms: {bytes(payload.length)}
          {note}
        </span>
      </p>
      {text && (
        <pre class="logs" tabIndex={0} role="region" aria-label="Answer" aria-live="off">
          {text}
        </pre>
      )}
    </>
  );
}
