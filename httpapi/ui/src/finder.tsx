import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { stateOf } from "./disks";
import { clusters, deployments } from "./live";
import { byName } from "./names";
import { readPackages } from "./packages";
import { type Look, Mark, lookOf, lookOfDeployment } from "./parts";
import { useRead } from "./read";
import { clusterHref, deploymentHref, packageHref } from "./route";

interface Hit {
  kind: string;
  name: string;
  href: string;
  look?: Look;
}

const mostOfKind = 6;

/** The names that a word is in; those that begin with it come first, and short ones. */
function best<T>(all: Iterable<T>, nameOf: (one: T) => string, word: string): T[] {
  const found: { one: T; name: string; at: number }[] = [];
  for (const one of all) {
    const name = nameOf(one);
    const at = name.toLowerCase().indexOf(word);
    if (at >= 0) found.push({ one, name, at });
  }
  return found
    .sort((a, b) => Math.min(a.at, 1) - Math.min(b.at, 1) || a.name.length - b.name.length || byName(a.name, b.name))
    .slice(0, mostOfKind)
    .map((f) => f.one);
}

/** Leads to anything by its name, without the mouse. */
export function Finder({ close }: { close: () => void }) {
  const box = useRef<HTMLDialogElement>(null);
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const word = text.trim().toLowerCase();
  useLayoutEffect(() => box.current?.showModal(), []);
  useEffect(() => setChosen(0), [word]);
  // After a failure, the other kinds are there all the same.
  const packages = useRead(async () => (word ? (await readPackages({ search: word })).list : []), [], [word]).value ?? [];
  const hits: Hit[] = !word
    ? []
    : [
        ...best(deployments.value.byKey.values(), (d) => d.key, word).map((d) => ({ kind: "deployment", name: d.key, href: deploymentHref(d.key), look: lookOfDeployment(d) })),
        ...best(clusters.value, (c) => c.name, word).map((c) => ({ kind: "cluster", name: c.name, href: clusterHref(c.name), look: lookOf(stateOf(c)) })),
        ...best(packages, (p) => p.name, word).map((p) => ({ kind: "package", name: p.name, href: packageHref(p.name) })),
      ];
  const go = (hit: Hit | undefined): void => {
    if (!hit) return;
    location.hash = hit.href;
    box.current?.close();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) setChosen(Math.max(0, Math.min(hits.length - 1, chosen + step)));
    else if (event.key === "Enter") go(hits[chosen]);
    else return;
    event.preventDefault();
  };
  return (
    <dialog ref={box} class="finder" onClose={close} aria-label="Search">
      <div class="buttons">
        <input
          type="text"
          role="combobox"
          aria-label="Search by name"
          aria-expanded={hits.length > 0}
          aria-controls="hits"
          aria-activedescendant={hits.length > 0 ? `hit-${chosen}` : undefined}
          placeholder="Deployment, cluster or package"
          autofocus
          value={text}
          onInput={(e) => setText(e.currentTarget.value)}
          onKeyDown={onKeyDown}
        />
        <button type="button" onClick={() => box.current?.close()}>
          Close
        </button>
      </div>
      <div id="hits" role="listbox" aria-label="Found">
        {hits.map((hit, i) => (
          <div key={hit.href} id={`hit-${i}`} role="option" aria-selected={i === chosen} onClick={() => go(hit)} onPointerMove={() => setChosen(i)}>
            <span class="what">{hit.name}</span>
            <span class="soft">{hit.kind}</span>
            {hit.look && <Mark look={hit.look} />}
          </div>
        ))}
      </div>
      {word && hits.length === 0 && <p class="soft">Nothing has that name.</p>}
    </dialog>
  );
}
