import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { fresh } from "./live";
import { Ago, type Look, Mark, Said, awaiting, capital, failing, isSaid, lookOf, stateLooks } from "./parts";
import { Status, useCalm, useRead } from "./read";
import { Rollout, asksForApproval } from "./rollout";
import { clusterHref, deploymentHref, filterHref, href } from "./route";
import { useNow } from "./store";
import { type Item, arrange, firstBroken, inSight, repeats, rolloutsIn, withReplicas } from "./treeitems";
import type { ResourceNode, State } from "./types";

const useTree = (path: string, versions: unknown[]) => useRead(async () => (await fresh<ResourceNode>(path)).body, [path], versions);

/**
 * What runs for a package or deployment. It is read again when one of versions changes. It does not repeat the text in said,
 * nor a complete rollout if the page draws the versions.
 */
export function Resources({ path, versions, said = "", drawn = false }: { path: string; versions: unknown[]; said?: string; drawn?: boolean }) {
  const reading = useTree(path + "/tree", versions);
  const { value } = reading;
  // The page itself reports a resource that is gone.
  const failure = reading.error?.status !== 404 && <Status of={reading} />;
  if (!value) return <>{failure}</>;
  const rollouts = rolloutsIn(value).filter((d) => !drawn || d.rollout!.phase !== "Complete");
  return (
    <>
      {failure}
      {rollouts.map((d) => (
        <Rollout key={d.name} name={d.name!} named={d !== value} rollout={d.rollout!} said={said} />
      ))}
      {value.kind === "deployment" ? <CountedTree root={isSaid(value.why, said) ? { ...value, why: "" } : value} path={path} /> : <Tree root={value} />}
    </>
  );
}

/**
 * Adds the pod counts with a request of their own, so that a slow Kubernetes does not delay the tree.
 * The control plane does not report a change of a count, so the page also asks every ten seconds.
 */
function CountedTree({ root, path }: { root: ResourceNode; path: string }) {
  const states = root.children?.flatMap((cluster) => cluster.children?.map((unit) => [unit.name, unit.state, unit.detail])).join();
  const { value, error } = useTree(path + "/tree?replicas=true", [useCalm(states, 2000), useNow(10)]);
  return <Tree root={value && !error ? withReplicas(root, value) : root} />;
}

/** Follows the tree pattern of WAI-ARIA: one tab stop, arrows to move, and the selection follows the focus. */
function Tree({ root }: { root: ResourceNode }) {
  const [opened, setOpened] = useState<Record<string, boolean>>({});
  const [chosen, setChosen] = useState("");
  const top = arrange(root, opened);
  const items = inSight(top);
  const selected = items.find((item) => item.id === chosen) ?? firstBroken(top);
  const list = useRef<HTMLUListElement>(null);
  // An item loses the focus when a change moves it to another place.
  const focused = useRef(false);
  focused.current ||= document.activeElement?.getAttribute("role") === "treeitem";
  useLayoutEffect(() => {
    if (focused.current) list.current?.querySelector<HTMLElement>("[aria-selected=true]")?.focus({ preventScroll: true });
    focused.current = false;
  });
  const select = (item: Item | undefined): void => {
    if (!item) return;
    focused.current = item.id !== chosen; // otherwise nothing is drawn, and the flag would stay
    setChosen(item.id);
  };
  const toggle = (item: Item, open: boolean): void => {
    if (item.opens) setOpened({ ...opened, [item.id]: open });
    // The row for the remaining children disappears when it is opened, so its parent is selected.
    select(item.rest ? item.parent : item);
  };
  useLayoutEffect(() => {
    if (chosen) list.current?.querySelector("[aria-selected=true] > .row")?.scrollIntoView({ block: "nearest" });
  }, [chosen]);
  const press = (event: KeyboardEvent): void => {
    if ((event.target as Element).closest("a") || event.ctrlKey || event.metaKey || event.altKey) return;
    const at = items.indexOf(selected);
    const action = {
      ArrowDown: () => select(items[at + 1]),
      ArrowUp: () => select(items[at - 1]),
      Home: () => select(items[0]),
      End: () => select(items.at(-1)),
      ArrowRight: () => (selected.open ? select(selected.children[0]) : toggle(selected, true)),
      ArrowLeft: () => (selected.open ? toggle(selected, false) : select(selected.parent)),
      Enter: () => toggle(selected, !selected.open),
    }[event.key];
    if (!action) return;
    event.preventDefault();
    action();
  };
  return (
    <ul role="tree" class="tree card" aria-label={"What runs for " + root.name} ref={list} onKeyDown={press}>
      <Branch item={top} selected={selected} toggle={toggle} />
    </ul>
  );
}

function Branch({ item, selected, toggle }: { item: Item; selected: Item; toggle: (item: Item, open: boolean) => void }) {
  const { node } = item;
  // A green badge would say that all is well in a cluster whose unit is broken or still changing.
  const unit = node.state === "healthy" && node.children?.find((u) => u.broken || u.state === "moving");
  const unitLook = unit && lookOfNode(unit);
  const look = unitLook ? { ...unitLook, word: "Unit " + unitWord(unit) } : lookOfNode(node);
  const isSelected = item === selected;
  const why = node.why && (isSelected || !item.open || !repeats(node.why, node)) ? node.why : "";
  // A closed cluster still says what runs in it.
  const units = node.kind === "cluster" && !item.open ? (node.children ?? []).map((u) => `${u.detail ?? "unit"} ${unitWord(u)}`) : [];
  const pods = node.replicas && `${node.replicas.ready}/${node.replicas.desired} pods ready${node.state === "running" ? "" : " (old pods count too)"}`;
  // The API says "pods of IMAGE", which reads as if a number were missing.
  const detail = [unitLook && "the cluster itself is healthy", pods, node.detail?.replace(/^pods of /, "image "), ...units].filter(Boolean).join(", ");
  const click = (event: MouseEvent): void => {
    const target = event.target as Element;
    if (target.closest("a") || getSelection()?.toString()) return; // a reason can be copied
    toggle(item, target.closest(".twist") ? !item.open : true);
  };
  return (
    <li
      role="treeitem"
      class={node.broken ? "broken " + item.tone : undefined}
      tabIndex={isSelected ? 0 : -1}
      aria-selected={isSelected}
      aria-expanded={item.opens ? item.open : undefined}
    >
      <div class="row" onClick={click}>
        <svg class="twist" viewBox="0 0 16 16" aria-hidden="true">
          {item.opens ? <path d={item.open ? "M4 6l4 4 4-4" : "M6 4l4 4-4 4"} /> : <path d="M8 8v.1" />}
        </svg>
        <div>
          <span class="soft">{node.kind}</span> <strong>{node.name}</strong> {look && <Mark look={look} />}{" "}
          {node.since && node.state !== "running" && node.state !== "healthy" && (
            <span class="soft">
              <Ago at={node.since} />
            </span>
          )}{" "}
          <span class="soft detail">{detail}</span>
          {why && (
            <p>
              <Said text={why} />
            </p>
          )}
          {isSelected && <Links item={item} />}
        </div>
      </div>
      {item.open && (
        <ul role="group">
          {item.children.map((child) => (
            <Branch key={child.id} item={child} selected={selected} toggle={toggle} />
          ))}
        </ul>
      )}
    </li>
  );
}

/** Next to a cluster's name, "moving" would read as leaving that cluster. */
const unitWord = (unit: ResourceNode): string => (unit.state === "moving" ? "in progress" : (lookOfNode(unit)?.word.toLowerCase() ?? ""));

/** While a unit does not run, its cluster reports only on the part that is to blame. */
const unreported: Look = { word: "Not reported", sign: "question", tone: "calm" };

/** A cluster has its own health; everything else has the state of a deployment. */
function lookOfNode({ kind, state, warns, rollout }: ResourceNode): Look | undefined {
  if (!state) return ["function", "data grid", "volume"].includes(kind) ? unreported : undefined;
  if (warns) return lookOf("Warning");
  if (state === "degraded" && (kind === "unit" || kind === "function")) return failing;
  if (state === "degraded" && asksForApproval(rollout?.reason)) return awaiting;
  return kind === "cluster" ? lookOf(capital(state)) : stateLooks[state as State];
}

/** The pages that tell more about an item: its own, its events and its logs. */
function Links({ item }: { item: Item }) {
  const { package: pkg, class: key, deployment, cluster = "" } = item.names;
  const { kind } = item.node;
  const links: [string, string][] = [];
  if (item.rest) return null;
  if (!deployment) links.push(["List the deployments", filterHref(`package:${pkg}` + (key ? ` class:${key}` : ""))]);
  else {
    const inGrid = ["data grid", "volume", "objects"].includes(kind) || item.node.in_data_grid;
    if (pkg) links.push(["Open " + deployment, deploymentHref(deployment)]);
    if (cluster) links.push(["Open " + cluster, clusterHref(cluster)]);
    // Without a cluster, the tabs of a deployment's own page lead to the same.
    if (pkg || cluster) {
      const scope = cluster ? "in " + cluster : "of " + deployment;
      links.push(["Events " + scope, href(["deployments", deployment, "events"], { cluster })]);
      links.push(["Logs " + scope, href(["deployments", deployment, "logs"], { cluster, grid: inGrid ? "true" : "" })]);
    }
  }
  return (
    <p class="links">
      {links.map(([text, address]) => (
        <a key={text} href={address}>
          {text}
        </a>
      ))}
    </p>
  );
}
