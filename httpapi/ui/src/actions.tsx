import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, read, send, words } from "./api";
import { session } from "./live";
import { Failure } from "./parts";
import { useStore } from "./store";

/** The kinds of resources for which the session reports permissions. */
export type Kind = "packages" | "deployments" | "clusters" | "nodes" | "backups" | "publications" | "state";

/** The role that the user lacks for a change, or "" if the change is allowed. */
export function useLack(kind: Kind): string {
  return useStore(session)?.needs[kind] ?? "";
}

/** A button that changes something. Users without permission see it disabled, with the missing role. */
export function Act({ kind, look, onClick, busy, about, children }: {
  kind: Kind;
  /** Without one it is a second button. */
  look?: "main" | "danger" | "main danger" | undefined;
  onClick: (click: MouseEvent) => void;
  busy?: boolean;
  /** Distinguishes buttons of the same name for screen readers. */
  about?: string;
  children: ComponentChildren;
}) {
  const lack = useLack(kind);
  const known = useStore(session) !== null;
  return (
    <button type="button" class={look} disabled={!known || lack !== "" || busy} title={lack && `You need the ${lack} role.`} onClick={onClick}>
      {children}
      {about && <span class="unseen"> {about}</span>}
    </button>
  );
}

/** Explains why the buttons next to it are disabled. */
export function Lack({ kind, what = "change this" }: { kind: Kind; what?: string }) {
  const lack = useLack(kind);
  return lack ? (
    <span class="soft">
      You need the {lack} role to {what}.
    </span>
  ) : null;
}

/** Does something to a document that is shown. */
export async function change(document: string, action: string, shown: { resource_version: number; generation: number }, body?: unknown): Promise<void> {
  await asShown(document, shown, (match) =>
    send(`${document}/${action}`, {
      method: "POST",
      headers: { "If-Match": match, "Content-Type": "application/json" },
      body: body === undefined ? null : JSON.stringify(body),
    }),
  );
}

/** Asks what a write would do. */
export async function preview<T>(method: string, path: string, body?: unknown, warn?: (texts: string[]) => void): Promise<T> {
  const response = await send(path + (path.includes("?") ? "&" : "?") + "dry_run=true", {
    method,
    headers: { "Content-Type": "application/json" },
    body: body === undefined ? null : JSON.stringify(body),
  });
  warn?.([...(response.headers.get("Warning") ?? "").matchAll(/"([^"]*)"/g)].map((quoted) => quoted[1]!));
  return (await response.json()) as T;
}

/**
 * Writes to the document that is shown, and to no other: what somebody else wrote meanwhile is
 * not lost. What the control plane notes of it does not count.
 */
export async function asShown(document: string, shown: { resource_version: number; generation: number }, write: (match: string) => Promise<unknown>): Promise<void> {
  let version = shown.resource_version;
  for (let attempt = 1; ; attempt++) {
    try {
      await write(`"${version}"`);
      return;
    } catch (error) {
      if (words(error).status !== 412 || attempt === 5) throw error;
      const now = (await read<{ resource_version: number; generation: number }>(document)).body;
      if (now.generation !== shown.generation) throw new ApiError("Somebody changed this in the meantime, so your change was not made. The page shows the current state.", 412);
      version = now.resource_version;
    }
  }
}

/** Runs an action and keeps its error. */
export function useDoing(): { busy: boolean; error: ApiError | null; run: (what: () => Promise<void>) => Promise<boolean> } {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<ApiError | null>(null);
  const run = async (what: () => Promise<void>): Promise<boolean> => {
    setBusy(true);
    setError(null);
    try {
      await what();
      return true;
    } catch (failure) {
      setError(words(failure));
      return false;
    } finally {
      setBusy(false);
    }
  };
  return { busy, error, run };
}

/** Asks for confirmation of a change that is hard to undo. */
export function Dialog({ title, command, close, act, ready, held, children }: {
  title: string;
  /** The same on the command line. */
  command: string;
  close: () => void;
  act: { name: string; kind: Kind; run: () => Promise<void>; destroys?: boolean };
  ready: boolean;
  /** Something has to be done before. */
  held?: boolean;
  children: ComponentChildren;
}) {
  const box = useRef<HTMLDialogElement>(null);
  const { busy, error, run } = useDoing();
  useLayoutEffect(() => box.current?.showModal(), []);
  return (
    <dialog ref={box} onClose={close} aria-label={title}>
      <h2>{title}</h2>
      <div class="preview">{children}</div>
      {error && <Failure error={error} />}
      <p class="soft">
        Command line: <code>{command.split(" ").map((word, i) => [i > 0 && " ", <span>{word}</span>])}</code>
      </p>
      <div class="buttons">
        {ready && (
          <Act kind={act.kind} look={act.destroys ? "main danger" : "main"} busy={busy || held === true} onClick={async () => (await run(act.run)) && box.current?.close()}>
            {act.name}
          </Act>
        )}
        <button type="button" onClick={() => box.current?.close()}>
          Cancel
        </button>
        <Lack kind={act.kind} />
      </div>
    </dialog>
  );
}
