import { Component } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { stateOf, troubleOf } from "./disks";
import { byName } from "./names";
import { Sign, count, counted, lookOf } from "./parts";
import { clusterHref } from "./route";
import type { Cluster } from "./types";

/** Up to this number of clusters, each tile has room for its name. */
const mostNamed = 30;

/** So many tiles are added in one frame. A thousand at once would block the page. */
const portion = 340;

/** A label with more values than this makes no useful groups. */
const mostGroups = 60;

/** Sorts the worst health first. */
export const byHealth = (a: Cluster, b: Cluster): number => rank(a) - rank(b) || byName(a.name, b.name);
const rank = (c: Cluster): number => (isWell(c) && !c.cordoned ? 3 : stateOf(c) === "Healthy" ? 2 : lookOf(stateOf(c)).tone === "bad" ? 0 : 1);
const isWell = (c: Cluster): boolean => stateOf(c) === "Healthy" && !c.draining;

/** Says whether a cluster is cordoned or draining, and why it needs attention. */
export function clusterWhy(c: Cluster): string {
  const wish = c.draining ? "being drained" : c.cordoned ? "accepts no new units" : "";
  return [wish, troubleOf(c)].filter(Boolean).join("; ");
}

/** Avoids "6 of 60", which means ready of wanted everywhere else. */
export const unitsText = (c: { units: number; capacity?: number | undefined }): string => counted(c.units, "unit") + (c.capacity === undefined ? "" : ` (capacity ${count(c.capacity)})`);

const describe = (c: Cluster): string => [`${c.name}: ${unitsText(c)}`, stateOf(c), clusterWhy(c)].filter(Boolean).join(", ");

/** The shape of a tile. Health counts more than a cordon. */
const shapeOf = (c: Cluster): string => (stateOf(c) === "Healthy" && (c.cordoned || c.draining) ? "Cordoned" : stateOf(c) in shapes ? stateOf(c) : "Unknown");
const shapes: Record<string, string> = { Unhealthy: "unhealthy", Offline: "offline", Failing: "failing", Degraded: "degraded", Warning: "with a warning", Unknown: "unknown", Cordoned: "healthy, but cordoned or draining", Healthy: "healthy" };

/** How full a cluster is, in percent: by units if it has a capacity, or else by its reported load. */
function fillOf(c: Cluster): number {
  const share = c.capacity !== undefined ? c.units / Math.max(1, c.capacity) : Math.max(c.health.load?.cpu ?? 0, c.health.load?.memory ?? 0);
  return Math.min(100, Math.ceil(100 * share));
}

/** Chooses the label by which a map is grouped. */
export function GroupBy({ clusters, label, choose }: { clusters: Cluster[]; label: string; choose: (label: string) => void }) {
  const labels = useMemo(() => {
    const values = new Map<string, Set<string>>(label ? [[label, new Set()]] : []);
    for (const c of clusters) for (const [key, value] of Object.entries(c.labels ?? {})) values.set(key, (values.get(key) ?? new Set<string>()).add(value));
    return [...values].flatMap(([key, set]) => (set.size <= mostGroups || key === label ? key : [])).sort(byName);
  }, [clusters, label]);
  if (labels.length === 0) return null;
  return (
    <select aria-label="Group by" value={label} onChange={(e) => choose(e.currentTarget.value)}>
      <option value="">Not grouped</option>
      {labels.map((l) => (
        <option key={l} value={l}>
          Group by {l}
        </option>
      ))}
    </select>
  );
}

/** A tile for each cluster, the worst first. The map is one tab stop; the arrows move within it. */
export function FleetMap({ clusters, label }: { clusters: Cluster[]; label: string }) {
  const groups = useMemo(() => groupsOf(clusters, label), [clusters, label]);
  const [stop, setStop] = useState("");
  const [pointed, setPointed] = useState("");
  const box = useRef<HTMLDivElement>(null);
  const [drawn, setDrawn] = useState(portion);
  useEffect(() => void (drawn < clusters.length && setDrawn(drawn + portion)), [drawn, clusters.length]);
  let room = drawn;
  const named = clusters.length <= mostNamed;
  const tabStop = clusters.some((c) => c.name === stop) ? stop : groups[0]?.[1][0]?.name;
  const shown = clusters.find((c) => c.name === pointed);
  const nameAt = (event: Event): string => decodeURIComponent((event.target as Element).closest("a")?.hash.split("/").at(-1) ?? "");
  const focus = (event: Event): void => {
    setStop(nameAt(event));
    setPointed(nameAt(event));
  };
  return (
    <div class="fleet card">
      {/* Tiles with names explain themselves, except for a filling or a cordon. */}
      <ul class="legend" aria-hidden="true" hidden={named && !clusters.some((c) => fillOf(c) || shapeOf(c) === "Cordoned")}>
        {Object.entries(shapes).map(([shape, word]) => {
          const number = clusters.filter((c) => shapeOf(c) === shape).length;
          return number === 0 ? null : (
            <li key={shape}>
              <i {...shaped(shape, 50)} /> {count(number)} {word}
            </li>
          );
        })}
        {clusters.some(fillOf) && <li class="soft">A tile's filling shows how much of the cluster's capacity is in use.</li>}
      </ul>
      <div class={named ? "map named" : "map"} role="group" aria-label="Map of the clusters" ref={box} onKeyDown={(e) => move(e, box.current!)} onFocusIn={focus} onPointerOver={(e) => setPointed(nameAt(e) || pointed)}>
        {groups.map(([value, members]) => (
          <section key={value}>
            {label && <Heading value={value || "without " + label} members={members} />}
            <div>
              {members.map((c) => room-- > 0 && <Tile key={c.name} cluster={c} named={named} isStop={c.name === tabStop} />)}
            </div>
          </section>
        ))}
      </div>
      {!named && (
        <p class="readout soft" aria-hidden="true">
          {shown ? describe(shown) : "Each tile is a link to a cluster."}
        </p>
      )}
    </div>
  );
}

/** Ranks a group: all lost, half lost, some trouble, none. The steps are coarse, so that groups seldom change places. */
function groupRank(members: Cluster[]): number {
  const lost = members.filter((c) => rank(c) === 0).length;
  return lost === members.length ? 0 : 2 * lost >= members.length ? 1 : members.some((c) => rank(c) < 2) ? 2 : 3;
}

/** The groups by the value of a label, the worst first. Equals go by name, and clusters without the label follow them. */
function groupsOf(clusters: Cluster[], label: string): [string, Cluster[]][] {
  const groups = new Map<string, Cluster[]>();
  for (const c of [...clusters].sort(byHealth)) {
    const value = (label && c.labels && Object.hasOwn(c.labels, label) && c.labels[label]) || "";
    if (!groups.get(value)?.push(c)) groups.set(value, [c]);
  }
  return [...groups].sort(([a, inA], [b, inB]) => groupRank(inA) - groupRank(inB) || Number(!a) - Number(!b) || byName(a, b));
}

function Heading({ value, members }: { value: string; members: Cluster[] }) {
  const ill = members.filter((c) => !isWell(c)).length;
  return (
    <p>
      <strong>{value}</strong> <span class="soft">{ill ? `${count(ill)} of ${counted(members.length, "cluster")} ${ill === 1 ? "needs" : "need"} attention` : counted(members.length, "cluster")}</span>
    </p>
  );
}

interface TileProps {
  cluster: Cluster;
  named: boolean;
  isStop: boolean;
}

/** A tile is drawn again only when it changes: there may be a thousand. */
class Tile extends Component<TileProps> {
  override shouldComponentUpdate({ cluster, named, isStop }: TileProps): boolean {
    const now = this.props;
    if (named !== now.named || isStop !== now.isStop) return true;
    return cluster !== now.cluster && (describe(cluster) !== describe(now.cluster) || fillOf(cluster) !== fillOf(now.cluster));
  }

  render({ cluster, named, isStop }: TileProps) {
    const text = describe(cluster);
    const link = { href: clusterHref(cluster.name), title: text, tabIndex: isStop ? 0 : -1 };
    const shape = shaped(shapeOf(cluster), fillOf(cluster), named);
    if (!named) return <a {...link} {...shape} aria-label={text} />;
    return (
      <a {...link}>
        <i {...shape} />
        <span>
          {cluster.name}{" "}
          <small>
            {counted(cluster.units, "unit")}, {stateOf(cluster)}
          </small>
        </span>
      </a>
    );
  }
}

/** The properties that make an element look like a tile. A small healthy one has no sign, so that trouble stands out. */
const shaped = (shape: string, fill: number, large = false) => ({
  class: "tile " + shape,
  style: `--fill:${fill}%`,
  children: (large || shape !== "Healthy") && <Sign sign={shape === "Cordoned" ? "pause" : lookOf(shape).sign} />,
});

/** Moves the focus to the tile that lies in the direction of an arrow key. */
function move(event: KeyboardEvent, box: HTMLElement): void {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const tiles = [...box.querySelectorAll("a")];
  const from = event.target as HTMLAnchorElement;
  const nearest = (direction: number): HTMLElement | undefined => {
    const distance = (tile: HTMLElement): number => 100 * Math.abs(tile.offsetTop - from.offsetTop) + Math.abs(tile.offsetLeft - from.offsetLeft);
    return tiles.filter((tile) => (tile.offsetTop - from.offsetTop) * direction > 0).sort((a, b) => distance(a) - distance(b))[0];
  };
  const find = {
    ArrowRight: () => tiles[tiles.indexOf(from) + 1],
    ArrowLeft: () => tiles[tiles.indexOf(from) - 1],
    ArrowDown: () => nearest(1),
    ArrowUp: () => nearest(-1),
    Home: () => tiles[0],
    End: () => tiles.at(-1),
  }[event.key];
  if (!find) return;
  event.preventDefault();
  find()?.focus();
}
