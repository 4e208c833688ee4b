import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Act, Dialog, type Kind, asShown, preview } from "./actions";
import { type ApiError, send } from "./api";
import { Failure, Loading, counted } from "./parts";
import { useRead } from "./read";
import type { DeletionPlan } from "./types";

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
  /** What to do if the server refuses because it is still in use. The command then gets --force. */
  inUse?: (refusal: ApiError) => ComponentChildren;
}

export function Removal(removed: Removed) {
  const [asking, setAsking] = useState(false);
  return (
    <>
      <Act kind={removed.kind} look="danger" onClick={() => setAsking(true)}>
        Delete…
      </Act>
      {asking && <Question {...removed} close={() => setAsking(false)} />}
    </>
  );
}

const mostNamed = 12;

/** Previews a deletion. If it removes other resources too, or loses objects, the user must type the name. */
function Question({ kind, name, path, query = "", shown, command, next, inUse, close }: Removed & { close: () => void }) {
  const { value, error, retry } = useRead(() => preview<DeletionPlan>("DELETE", path + (query && "?" + query)), [path]);
  const [typed, setTyped] = useState("");
  const many = value ? value.deployments.length + value.omitted : 0;
  const guarded = many > 0 || (value !== null && value.units > (value.claims?.length ?? 0));
  const refused = inUse && error?.status === 409;
  const remove = async (): Promise<void> => {
    const act = (match?: string): Promise<unknown> => send(path + (query && "?" + query), { method: "DELETE", headers: match ? { "If-Match": match } : {} });
    await (shown ? asShown(path, shown, act) : act());
    if (next) location.hash = next;
  };
  return (
    <Dialog title={`Delete ${kind.slice(0, -1)} ${name}`} command={refused ? command + " --force" : command} close={close} ready={value !== null} held={guarded && typed.trim() !== name} act={{ name: "Delete " + name, kind, run: remove, destroys: true }}>
      {refused ? (
        <>
          <p class="note">{error.message}.</p>
          {inUse(error)}
        </>
      ) : (
        error && <Failure error={error} retry={retry} />
      )}
      {!value && !error && <Loading />}
      {value && (
        <>
          {many > 0 && (
            <p>
              {counted(many, "deployment")} {many === 1 ? "goes" : "go"} with it: {value.deployments.slice(0, mostNamed).join(", ")}
              {many > mostNamed && ` and ${counted(many - mostNamed, "other")}`}.
            </p>
          )}
          <p class={value.units > 0 ? "reason bad" : undefined}>
            {value.units > 0
              ? `This stops ${counted(value.units, "unit")} in ${value.clusters.length > mostNamed ? counted(value.clusters.length, "cluster") : value.clusters.join(", ")}.${!value.claims ? " The objects there are lost." : value.units > value.claims.length ? " Any objects in memory are lost." : ""}`
              : "No running units are affected."}
          </p>
          {value.claims && (
            <p>
              Objects on volumes stay. To delete them too: <code>kubectl delete pvc {value.claims.join(" ")}</code>
            </p>
          )}
          {value.message && <p class="note">{value.message}.</p>}
          {guarded && (
            <p>
              <label>
                <span>
                  To continue, type <code>{name}</code>
                </span>
                <input type="text" autocomplete="off" spellcheck={false} value={typed} onInput={(e) => setTyped(e.currentTarget.value)} />
              </label>
            </p>
          )}
        </>
      )}
    </Dialog>
  );
}
