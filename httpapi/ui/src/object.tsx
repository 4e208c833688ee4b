import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { type ApiError, deploymentPath } from "./api";
import { ChangeEntry } from "./entry";
import { Invoke, hex, quote } from "./invoke";
import { byName } from "./names";
import { Empty, Failure, bytes, clock, count, counted } from "./parts";
import { useOnDemand } from "./read";
import { search } from "./route";
import type { Deployment, StoredObject } from "./types";

// A browser takes seconds to lay out megabytes of text, so the page draws only this much at a time.
const entriesAtOnce = 100;
const previewCharacters = 200;
const mostCharacters = 20_000;
const previewBytes = 24;

/** Characters that are invisible or reorder their neighbours. Line feeds and tabs are harmless. */
const invisible = /((?:(?![\n\t])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])+)/u;

/** A user's text. Its invisible characters are shown by their codes, in a frame that text can't imitate. */
export function Verbatim({ text }: { text: string }) {
  const code = (c: string): string => "U+" + c.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0");
  return <>{text.split(invisible).map((part, i) => (i % 2 ? <kbd key={i}>{Array.from(part, code).join(" ")}</kbd> : part))}</>;
}

/** Reads again. It is never disabled, because it would lose the focus. */
export function Refresh({ of }: { of: { busy: boolean; again: () => void } }) {
  return (
    <button type="button" onClick={() => of.busy || of.again()}>
      Refresh
    </button>
  );
}

/** Why objects are not shown. A lack of rights is no failure. */
export function Refusal({ error }: { error: ApiError }) {
  return error.status === 403 ? <Empty>You may not see these objects: {error.message}</Empty> : <Failure error={error} />;
}

/** One object with its entries and triggers, and a form that calls its methods. */
export function ObjectView({ document, clusters, place, command }: {
  document: Deployment;
  clusters: string[];
  /** An empty member stands for the API's default. */
  place: Record<"id" | "collection" | "partition" | "cluster", string>;
  command: (verb: string) => string;
}) {
  const { id, collection, partition } = place;
  // JSON values come as text, because JSON.parse would round their numbers.
  const reading = useOnDemand<StoredObject>(deploymentPath(document.key, "object") + search({ ...place, as_text: "true" }), true);
  const object = reading.value;
  const entries = useMemo(() => object && entriesOf(object), [object]);
  // The form stays if a later read fails, as after a method that deletes its object.
  const lastFound = useRef<typeof reading | null>(null);
  if (object) lastFound.current = reading;
  const found = lastFound.current?.value;
  // A call must go where the object was read. The chosen cluster may not hold its partition.
  const cluster = (clusters.length > 1 && lastFound.current?.headers?.get("X-Oprc-Cluster")) || place.cluster;
  const parted = Number(partition) > 0;
  const change = (entry: string, value: string) =>
    !object?.exact_id && !object?.hidden && <ChangeEntry id={id} entry={entry} value={value} path={deploymentPath(document.key, "object") + search({ ...place, cluster, entry })} done={reading.again} />;
  return (
    <>
      <div class="tools">
        <h2 tabIndex={-1}>
          <Verbatim text={id} />
        </h2>
        <span class="soft">
          <Verbatim text={[collection, "partition " + (partition || 0), cluster].filter(Boolean).join(" · ")} />
        </span>
        <Refresh of={reading} />
        <span class="soft" role="status">
          {reading.busy ? "Reading…" : entries && `${count(entries.length)} ${entries.length === 1 ? "entry" : "entries"}, as of ${clock(reading.at!)}`}
        </span>
      </div>
      <div class="object">
        <div>
          {reading.error && <Refusal error={reading.error} />}
          {object?.hidden && <p class="soft">This object was deleted, and then written again. A module reads these entries, but the gateway hides them.</p>}
          {entries && <Entries of={entries} change={change} />}
          {object && <Triggers of={object} />}
          {object && (
            <p class="more soft">
              For the whole object, run{" "}
              <code>
                {command("get")}
                {object.collection && " --collection " + quote(object.collection)}
                {parted && " --partition " + quote(partition)} {id.startsWith("-") && "-- "}
                {quote(id)}
              </code>
            </p>
          )}
          {object && <p class="soft">The console deletes no objects, because the platform can't use a deleted id again. Change the entries instead.</p>}
        </div>
        {found && (
          <section aria-label="Call a method">
            <h3>Call a method</h3>
            {found.exact_id ? (
              <p class="soft">Only a module can use this id. A call from outside would be refused, or would go to the id in lower case.</p>
            ) : found.collection ? (
              <p class="soft">The console and oprc-pm invoke call only objects of the first collection. To call this one, use the platform's gateway.</p>
            ) : (
              <Invoke document={document} clusters={[]} only={{ object: id, ...(cluster && { cluster }), ...(parted && { partition }) }} called={reading.again} />
            )}
          </section>
        )}
      </div>
    </>
  );
}

/** A key, its value, and for a value in base64 what it is. */
type Entry = [key: string, value: string, binary: string];

/** The entries stay in an array, where a key such as __proto__ means nothing. */
function entriesOf({ text, base64, crdt_maps }: StoredObject): Entry[] {
  const all = (values: Record<string, string> = {}, binary = "") => Object.entries(values).map(([key, value]): Entry => [key, value, binary]);
  return [...all(text), ...all(base64, "binary"), ...all(crdt_maps, "CRDT map")].sort(([a], [b]) => byName(a, b));
}

function Entries({ of, change }: { of: Entry[]; change: (key: string, value: string) => ComponentChildren }) {
  const [filter, setFilter] = useState("");
  const [most, setMost] = useState(entriesAtOnce);
  const fitting = useMemo(() => of.filter(([key]) => key.toLowerCase().includes(filter.toLowerCase())), [of, filter]);
  if (of.length === 0) return <Empty>The object has no entries.</Empty>;
  return (
    <>
      {(filter || of.length > entriesAtOnce) && (
        <input
          type="search"
          aria-label="Filter keys"
          placeholder="Filter keys"
          spellcheck={false}
          value={filter}
          onInput={(e) => {
            setFilter(e.currentTarget.value);
            setMost(entriesAtOnce);
          }}
        />
      )}
      <table aria-label="Entries" class="tall">
        <thead>
          <tr>
            <th scope="col" class="key">Key</th>
            <th scope="col">Value</th>
            <th scope="col" class="act">Action</th>
          </tr>
        </thead>
        <tbody>
          {fitting.slice(0, most).map(([key, value, binary]) => (
            <tr key={key}>
              <td>
                <Text text={key} />
              </td>
              <td>{binary ? <Binary base64={value} kind={binary} /> : <Text text={value} />}</td>
              <td class="act">{!binary && change(key, value)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {fitting.length === 0 && <Empty>No key contains this text.</Empty>}
      {fitting.length > most && (
        <p class="more">
          <button type="button" onClick={() => setMost(most + entriesAtOnce)}>
            Show more entries
          </button>{" "}
          <span class="soft">{count(fitting.length - most)} are not shown.</span>
        </p>
      )}
    </>
  );
}

/** A text of any length: its start, and more of it on request. */
function Text({ text }: { text: string }) {
  const [open, setOpen] = useState(false);
  const long = text.length > previewCharacters;
  const size = useMemo(() => (long ? new TextEncoder().encode(text).length : 0), [text]);
  if (!text) return <i class="soft">empty</i>;
  // The cut must not split a surrogate pair.
  const start = text.slice(0, open ? mostCharacters : previewCharacters).replace(/[\ud800-\udbff]$/, "");
  return (
    <>
      <code>
        <Verbatim text={start} />
      </code>
      {long && (
        <div class="soft">
          {start.length < text.length && "The start of "}
          {bytes(size)}.{" "}
          <button type="button" class="plain" aria-expanded={open} onClick={() => setOpen(!open)}>
            {open ? "Show less" : "Show more"}
          </button>
        </div>
      )}
    </>
  );
}

function Binary({ base64, kind }: { base64: string; kind: string }) {
  const size = (base64.length / 4) * 3 - base64.slice(-2).replace(/[^=]/g, "").length;
  const start = Uint8Array.from(atob(base64.slice(0, (previewBytes / 3) * 4)), (c) => c.charCodeAt(0));
  return (
    <>
      <code>
        {hex(start)}
        {size > previewBytes && " …"}
      </code>
      <div class="soft">
        {size < 1000 ? counted(size, "byte") : bytes(size)}, {kind}
      </div>
    </>
  );
}

/** The calls that the data grid makes when something happens to the object. */
function Triggers({ of: { triggers } }: { of: StoredObject }) {
  const rows = [triggers?.func_trigger, triggers?.data_trigger].flatMap((sources, isEntry) =>
    Object.entries(sources ?? {}).flatMap(([source, events]) =>
      Object.entries(events).flatMap(([event, targets]) =>
        targets.map((t) => [
          `${event} of ${isEntry ? "entry" : "method"} ${source}`,
          `${t.fn_id} of ${t.cls_id}/${t.partition_id ?? 0}${t.object_id === undefined ? "" : "/" + t.object_id}${t.req_options ? " with " + JSON.stringify(t.req_options) : ""}`,
        ]),
      ),
    ),
  );
  if (rows.length === 0) return null;
  return (
    <>
      <h3>Triggers</h3>
      <table aria-label="Triggers" class="tall">
        <thead>
          <tr>
            <th scope="col" class="key">When</th>
            <th scope="col">Calls</th>
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, entriesAtOnce).map((row, i) => (
            <tr key={i}>
              {row.map((text) => (
                <td>
                  <Text text={text} />
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > entriesAtOnce && <p class="more soft">{count(rows.length - entriesAtOnce)} more are not shown.</p>}
    </>
  );
}
