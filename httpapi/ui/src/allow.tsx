import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { ApiError } from "./api";
import { quote } from "./invoke";
import { Said } from "./parts";

// The server refuses what it recognises as a mistake, and names the reasons that allow it.

export const isMistake = (error: ApiError | null | undefined): boolean => error?.reason === "Mistake";

/** The mistakes that the user has allowed. */
export interface Allowed {
  /** They are the same as on the command line, each with a space before it. */
  flags: string;
  /** Adds them to the query of a path. */
  on: (path: string) => string;
  add: (refusal: ApiError) => void;
}

/** Keeps the allowed mistakes for as long as the request stays the same. */
export function useAllowed(request = ""): Allowed {
  const [kept, keep] = useState({ request, reasons: [] as string[] });
  const reasons = kept.request === request ? kept.reasons : [];
  const query = new URLSearchParams(reasons.map((reason) => ["allow", reason])).toString();
  return {
    flags: reasons.map((reason) => ` --allow ${quote(reason)}`).join(""),
    on: (path) => (query ? path + (path.includes("?") ? "&" : "?") + query : path),
    add: (refusal) => keep({ request, reasons: [...new Set([...reasons, ...refusal.subjects])] }),
  };
}

/** A refused mistake, and the button that allows it. The children are buttons for better ways on. */
export function Refused({ error, allowed, children }: { error: ApiError; allowed: Allowed; children?: ComponentChildren }) {
  return (
    <div class="failure" role="alert">
      <h2>This looks like a mistake</h2>
      {error.message.split("\n").map((line, i) => (
        <p key={i}>
          <Said text={line} />
        </p>
      ))}
      <div class="buttons">
        {children}
        <button type="button" class="danger" onClick={() => allowed.add(error)}>
          Allow it
        </button>
      </div>
    </div>
  );
}
