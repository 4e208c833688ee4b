import { type ComponentChildren, createContext } from "preact";
import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type ApiError, words } from "./api";
import { session } from "./live";
import { Store, useStore } from "./store";

/** The kinds of resources for which the session reports permissions. releases stands for protected deployments. */
export type Kind = "packages" | "deployments" | "releases" | "clusters" | "nodes" | "backups" | "publications" | "state";

/** The package or deployment that a page is about. A user's rights depend on its project and its protection. */
export const Scope = createContext<{ project?: string; protected?: boolean } | null>(null);

/** The role that the user lacks for a change, or "" if the change is allowed. */
export function useLack(kind: Kind): string {
  const scope = useContext(Scope);
  const user = useStore(session);
  const inProjects = new Map(Object.entries((scope && user?.needs_in) ?? {}));
  const needs = inProjects.get(scope?.project ?? "default") ?? inProjects.get("*") ?? user?.needs;
  return needs?.[scope?.protected && kind === "deployments" ? "releases" : kind] ?? "";
}

/** Gives the focus to the page if nothing has it, or if it is still at from. */
export function rescueFocus(from: Element | null = null): void {
  if ([document.body, from].includes(document.activeElement)) document.getElementById("main")?.focus({ preventScroll: true });
}

/** A button that changes something. Users without permission see it disabled, with the missing role. */
export function Act({ kind, look, onClick, busy, about, children }: {
  kind: Kind;
  /** Without one it is a second button. */
  look?: "main" | "danger" | "main danger" | undefined;
  onClick: (click: MouseEvent) => void;
  /** It ignores clicks, but keeps the focus, which a disabled button would lose. */
  busy?: boolean | undefined;
  /** Distinguishes buttons of the same name for screen readers. */
  about?: string;
  children: ComponentChildren;
}) {
  const lack = useLack(kind);
  const known = useStore(session) !== null;
  const button = useRef<HTMLButtonElement>(null);
  // Many actions remove their own button.
  useLayoutEffect(() => {
    const own = button.current;
    return () => void (document.activeElement === own && requestAnimationFrame(() => rescueFocus()));
  }, []);
  return (
    <button type="button" ref={button} class={look} disabled={!known || lack !== ""} aria-disabled={busy} title={lack && `You need the ${lack} role.`} onClick={(click) => busy || onClick(click)}>
      {children}
      {about && <span class="unseen"> {about}</span>}
    </button>
  );
}

/** The open dialog. It is drawn apart from its button, which may vanish just when the dialog has to say that something has changed. */
export const openDialog = new Store<ComponentChildren>(null);

/** A button that opens a dialog. That keeps the values of this moment, so it must read all that may change by itself. */
export function Opener({ dialog, ...button }: Omit<Parameters<typeof Act>[0], "onClick"> & { dialog: (close: () => void) => ComponentChildren }) {
  const scope = useContext(Scope);
  const open = (): void => {
    const close = (): void => void (openDialog.value === own && openDialog.set(null));
    const own = (
      <Scope value={scope} key={++opened}>
        {dialog(close)}
      </Scope>
    );
    openDialog.set(own);
  };
  return <Act {...button} onClick={open} />;
}

let opened = 0;

/** Explains why the buttons next to it are disabled. */
export function Lack({ kind, what = "change this" }: { kind: Kind; what?: string }) {
  const lack = useLack(kind);
  return lack ? (
    <span class="soft">
      You need the {lack} role to {what}.
    </span>
  ) : null;
}

/** Runs an action and keeps its error. */
export function useDoing(): { busy: boolean; error: ApiError | null; run: (what: () => Promise<unknown>) => Promise<boolean> } {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<ApiError | null>(null);
  const run = async (what: () => Promise<unknown>): Promise<boolean> => {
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
