import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Act, Dialog, type Kind, Lack, asShown, preview } from "./actions";
import { send } from "./api";
import { Failure, Loading, counted } from "./parts";
import { useRead } from "./read";
import type { DeletionPlan } from "./types";

/** A menu keeps destructive actions apart from everyday ones. */
function More({ children }: { children: ComponentChildren }) {
  const [open, setOpen] = useState(false);
  const box = useRef<HTMLDivElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  const choose = (): void => {
    setOpen(false);
    button.current?.focus(); // where the keyboard is again after a dialog
  };
  useEffect(() => {
    if (!open) return;
    const close = (event: Event): void => {
      if (!(event.target instanceof Node && box.current?.contains(event.target))) setOpen(false);
    };
    const leave = (event: KeyboardEvent): void => {
      if (event.key === "Escape") setOpen(false);
    };
    document.addEventListener("pointerdown", close);
    document.addEventListener("focusin", close);
    document.addEventListener("keydown", leave);
    return () => {
      document.removeEventListener("pointerdown", close);
      document.removeEventListener("focusin", close);
      document.removeEventListener("keydown", leave);
    };
  }, [open]);
  return (
    <div class="menu" ref={box}>
      <button type="button" ref={button} aria-expanded={open} onClick={() => setOpen(!open)}>
        More
      </button>
      {open && <div onClick={choose}>{children}</div>}
    </div>
  );
}

interface Removed {
  kind: Kind & ("packages" | "deployments" | "clusters");
  name: string;
  path: string;
  /** What else the deletion is to do. */
  query?: string;
  /** The version on the page. A newer version is not deleted. */
  shown?: { resource_version: number; generation: number };
  command: string;
  /** The page that comes afterwards; "": this one. */
  next: string;
}

export function Removal(removed: Removed) {
  const [asking, setAsking] = useState(false);
  return (
    <>
      <More>
        <Act kind={removed.kind} onClick={() => setAsking(true)}>
          Delete…
        </Act>
        <Lack kind={removed.kind} />
      </More>
      {asking && <Question {...removed} close={() => setAsking(false)} />}
    </>
  );
}

const mostNamed = 12;

/** Previews a deletion. If it removes other resources too, the user must type the name. */
function Question({ kind, name, path, query = "", shown, command, next, close }: Removed & { close: () => void }) {
  const { value, error, retry } = useRead(() => preview<DeletionPlan>("DELETE", path + (query && "?" + query)), [path]);
  const [typed, setTyped] = useState("");
  const many = value ? value.deployments.length + value.omitted : 0;
  const remove = async (): Promise<void> => {
    const act = (match?: string): Promise<unknown> => send(path + (query && "?" + query), { method: "DELETE", headers: match ? { "If-Match": match } : {} });
    await (shown ? asShown(path, shown, act) : act());
    if (next) location.hash = next;
  };
  return (
    <Dialog title={"Delete " + name} command={command} close={close} ready={value !== null} held={many > 0 && typed.trim() !== name} act={{ name: "Delete " + name, kind, run: remove }}>
      {error && <Failure error={error} retry={retry} />}
      {!value && !error && <Loading />}
      {value && (
        <>
          {many > 0 && (
            <p>
              {counted(many, "deployment")} {many === 1 ? "goes" : "go"} with it: {value.deployments.slice(0, mostNamed).join(", ")}
              {many > mostNamed && ` and ${counted(many - mostNamed, "other")}`}.
            </p>
          )}
          <p class={value.units > 0 ? "warn" : undefined}>
            {value.units > 0
              ? `${counted(value.units, "unit")} in ${value.clusters.join(", ")} ${value.units === 1 ? "ends" : "end"}${!value.claims ? ", with the objects held there" : value.units > value.claims.length ? ", with the objects in memory" : ""}.`
              : "No running units are affected."}
          </p>
          {value.claims && (
            <p>
              Objects on volumes stay. To delete them too: <code>kubectl delete pvc {value.claims.join(" ")}</code>
            </p>
          )}
          {value.message && <p class="note">{value.message}.</p>}
          {many > 0 && (
            <p>
              <label>
                To continue, type {name}
                <input type="text" autocomplete="off" spellcheck={false} value={typed} onInput={(e) => setTyped(e.currentTarget.value)} />
              </label>
            </p>
          )}
        </>
      )}
    </Dialog>
  );
}
