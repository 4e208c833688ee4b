import { words } from "./api";
import { Comparison, readYaml } from "./code";
import { compare, shorten } from "./diff";
import { type Origin, origin } from "./draft";
import type { Applied } from "./types";

// The ETag of a dry run guards the time from the preview to Apply. This file guards the time from
// Edit to the preview.

/** A change that somebody made to the origin of the draft. */
export interface Conflict {
  from: Origin;
  /** The YAML that is stored now, or "" if the document was deleted. */
  yaml: string;
}

/** Reads the origin of the draft again, if a text writes to it. Call it after the dry run, so that the two guards leave no gap. */
export async function conflictOf(applied: Applied): Promise<Conflict | null> {
  const from = origin.value;
  if (!from || !applied.things.some((t) => t.kind === from.kind && t.name === from.name && t.outcome !== "unchanged")) return null;
  const yaml = await readYaml(from.path).catch((failure: unknown) => (words(failure).status === 404 ? "" : Promise.reject(failure)));
  return yaml === from.yaml ? null : { from, yaml };
}

/** Takes what is stored as seen by the user. */
export function accept({ from, yaml }: Conflict): void {
  if (origin.value === from) origin.set({ ...from, yaml });
}

/** Shows the other change. The text can't be applied until the user goes on. */
export function Conflicting({ conflict: { from, yaml }, goOn }: { conflict: Conflict; goOn: () => void }) {
  return (
    <div class="failure" role="alert">
      <h2>
        Somebody {yaml ? "changed" : "deleted"} {from.name} after you began to edit it
      </h2>
      <p>{yaml ? "To keep their change, copy it into your text. Otherwise your text undoes it." : "Your text creates it again."}</p>
      {yaml && <Comparison label="Their change" lines={shorten(compare(from.yaml, yaml))} />}
      <button type="button" onClick={goOn}>
        Continue with my text
      </button>
    </div>
  );
}
