import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { byName } from "./names";
import { Said, count } from "./parts";
import { clusterHref } from "./route";

/** A linked name; on narrow screens the reason stands below it. */
export function Named({ name, href, why }: { name: string; href: string; why: string | undefined }) {
  return (
    <>
      <a href={href} title={name}>
        {name}
      </a>
      {why && (
        <span class="below">
          <Said text={why} />
        </span>
      )}
    </>
  );
}

export function Why({ text }: { text: string }) {
  return (
    <span title={text}>
      <Said text={text} />
    </span>
  );
}

/** A line of its own below a text, such as the next step. */
export function Next({ children }: { children: ComponentChildren }) {
  return <span class="next">{children}</span>;
}

/** Links to the first few of some clusters. A button shows the others. */
export function ClusterLinks({ names, most = 4 }: { names: string[]; most?: number }) {
  const [all, setAll] = useState(false);
  const shown = [...names].sort(byName).slice(0, all ? undefined : most);
  return (
    <>
      {shown.map((name) => [<a class="site" href={clusterHref(name)}>{name}</a>, " "])}
      {shown.length < names.length && (
        <button type="button" class="plain others" onClick={() => setAll(true)}>
          and {count(names.length - shown.length)} more
        </button>
      )}
    </>
  );
}

export function Names({ of }: { of: string[] }) {
  return <span title={of.join(", ")}>{of.join(", ")}</span>;
}
