import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Lack, useLack } from "./actions";
import { deploymentPath } from "./api";
import { DownloadObjects } from "./download";
import { quote, readMethods } from "./invoke";
import { session } from "./live";
import { ObjectView, Refresh, Refusal, Verbatim } from "./object";
import { Empty, Loading, clock, count, counted } from "./parts";
import { useOnDemand, useRead } from "./read";
import { href, route, search } from "./route";
import { SiteChoice } from "./site";
import { useStore } from "./store";
import { Table } from "./table";
import type { Deployment, ObjectPage, ObjectSummary } from "./types";

const pageSize = "50";

/** The objects of a deployment that runs in clusters: a page of them, or the one that the address names. */
export function Objects(props: { document: Deployment; clusters: string[] }) {
  const lack = useLack("deployments");
  if (!useStore(session)) return <Loading />;
  if (lack)
    return (
      <Empty>
        <Lack kind="deployments" what="see objects, because they hold the application's data" />
      </Empty>
    );
  return <Browser {...props} />;
}

/** Names a method that can create an object. A stateless one can't. */
function HowToCreate({ name }: { name: string }) {
  const { value } = useRead(() => readMethods(name), [name]);
  if (!value) return null;
  const method = value.find((m) => !m.stateless)?.name;
  if (!method) return <>The class has no method that works on an object, so a call can't create one.</>;
  return (
    <>
      To create one, <a href={href(["deployments", name, "invoke"], { method })}>call a method such as {method}</a>, or run{" "}
      <code>
        oprc-pm invoke {quote(name)} {quote(method)} --object ID
      </code>
      .
    </>
  );
}

function Browser({ document, clusters }: { document: Deployment; clusters: string[] }) {
  const { key } = document;
  const { query } = useStore(route);
  const [prefix = "", cursor = "", id = "", collection = "", partition = "", cluster = ""] = ["prefix", "cursor", "id", "collection", "partition", "cluster"].map((name) => query.get(name) ?? "");
  const at = (more: Record<string, string>): string => href(["deployments", key, "objects"], { cluster, prefix, cursor, ...more });
  const command = (verb: string): string => `oprc-pm objects ${verb} ${quote(key)}${cluster && " --cluster " + quote(cluster)}`;

  // The page stays while one of its objects is open, because a listing is slow.
  const listing = useOnDemand<ObjectPage>(deploymentPath(key, "objects") + search({ cluster, prefix, cursor, limit: pageSize }), !id);
  const page = listing.value;
  // A cursor only leads forward, so this maps each one to the cursor of the page before.
  const [earlier] = useState(new Map<string, string>());
  if (page?.next_cursor) earlier.set(page.next_cursor, cursor);

  const [typed, setTyped] = useState(prefix);
  useLayoutEffect(() => setTyped(prefix), [prefix]);

  // The link that had the focus is gone after a step, so the focus needs a new place.
  const box = useRef<HTMLDivElement>(null);
  const left = useRef("");
  useLayoutEffect(() => {
    if (left.current && window.document.activeElement === window.document.body) {
      const link = [...box.current!.querySelectorAll("td a")].find((a) => a.getAttribute("href") === left.current);
      ((link ?? box.current!.querySelector("[tabindex='-1']")) as HTMLElement | null)?.focus({ preventScroll: true });
    }
    left.current = at({ id, collection, partition });
  }, [id, cursor]);

  if (id)
    return (
      <div class="objects" ref={box}>
        <p>
          <a href={at({})}>Back to the list</a>
        </p>
        <ObjectView key={at({ id, collection, partition })} document={document} clusters={clusters} place={{ id, collection, partition, cluster }} command={command} />
      </div>
    );

  const find = (event: Event): void => {
    event.preventDefault();
    if (typed.trim() === prefix && !cursor) listing.again();
    else location.hash = at({ prefix: typed.trim(), cursor: "" });
  };
  const asksForCluster = listing.error?.status === 400 && listing.error.reason === "ChooseCluster";
  const several = (page?.collections.length ?? 0) > 1;
  const parted = page?.collections.some((c) => c.partitions > 1);
  const link = (o: ObjectSummary): string => at({ id: o.id, collection: o.collection, partition: String(o.partition) });
  return (
    <div class="objects" ref={box}>
      <form class="tools" role="search" onSubmit={find}>
        <input type="search" aria-label="Prefix of the id" placeholder="Prefix of the id" spellcheck={false} value={typed} onInput={(e) => setTyped(e.currentTarget.value)} />
        <button type="submit" class="main">
          Find
        </button>
        {(cluster || clusters.length > 1 || asksForCluster) && <SiteChoice clusters={clusters} chosen={cluster} any={asksForCluster ? "Choose a cluster" : "Any cluster"} />}
        <Refresh of={listing} />
        <span class="soft" role="status" tabIndex={-1}>
          {listing.busy ? "Listing…" : page && `${counted(page.objects.length, "object")}${cursor || page.next_cursor ? " on this page" : ""}, as of ${clock(listing.at!)}`}
        </span>
      </form>
      {asksForCluster ? <Empty>Each cluster has its own objects. Choose a cluster above.</Empty> : listing.error && <Refusal error={listing.error} />}
      {page?.objects.length === 0 && !page.next_cursor && (
        <Empty>
          {cursor ? (
            "There are no more objects."
          ) : prefix ? (
            <>
              No id starts with{" "}
              <code>
                <Verbatim text={prefix} />
              </code>
              . <a href={at({ prefix: "" })}>Show all</a>
            </>
          ) : (
            <>
              There are no objects yet. <HowToCreate name={key} /> To load objects from a file, run <code>{command("import")} -f FILE</code>
            </>
          )}
        </Empty>
      )}
      {!!page?.objects.length && (
        <Table
          label="Objects"
          wraps
          keyOf={link}
          rows={page.objects}
          columns={[
            {
              title: "Id",
              kind: "name id",
              cell: (o: ObjectSummary) => (
                <a href={link(o)}>
                  <Verbatim text={o.id} />
                </a>
              ),
            },
            ...(several ? [{ title: "Collection", kind: "collection", cell: (o: ObjectSummary) => <Verbatim text={o.collection} /> }] : []),
            ...(parted ? [{ title: "Partition", kind: "number", cell: (o: ObjectSummary) => o.partition }] : []),
            { title: "Entries", kind: several && parted ? "number wide" : "number", cell: (o: ObjectSummary) => count(o.entry_count) },
            { title: "Version", kind: "number wide", cell: (o: ObjectSummary) => count(o.version) },
          ]}
        />
      )}
      {!listing.busy && (cursor || page?.next_cursor) && (
        <nav class="more pages" aria-label="More objects">
          {cursor && <a href={at({ cursor: earlier.get(cursor) ?? "" })}>{earlier.has(cursor) ? "Previous page" : "First page"}</a>}
          {page?.next_cursor && <a href={at({ cursor: page.next_cursor })}>Next page</a>}
        </nav>
      )}
      {!!page?.objects.length && (
        <div class="more buttons">
          <DownloadObjects path={deploymentPath(key, "export") + search({ cluster, prefix })} name={[key, cluster].filter(Boolean).join("-")} about="the objects" />
          <span class="soft">
            It saves all objects{prefix && " with this prefix"}, as <code>{command("export")}{prefix && " --prefix " + quote(prefix)} -f FILE</code> does.
          </span>
        </div>
      )}
    </div>
  );
}
