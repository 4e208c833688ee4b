import { deploymentPath, packagePath, unless } from "./api";
import { Comparison, readYaml } from "./code";
import { compare, shorten } from "./diff";
import { type Origin, idOf, origins } from "./draft";
import { listed } from "./parts";
import type { Applied, AppliedThing } from "./types";

// The tag of a dry run guards the time from the preview to Apply. This file guards the time before the preview: since
// Edit, or since the user's last Apply.

/** A change that somebody made to a document after the user last saw it. */
export interface Conflict {
  from: Origin;
  now: Origin;
  isDeleted: boolean;
}

async function conflictOf({ kind, name, outcome, generation = 0 }: AppliedThing): Promise<Conflict[]> {
  const from = origins.value[idOf({ kind, name })];
  if (!from || outcome === "unchanged") return [];
  const isDeleted = outcome === "created";
  const now: Origin = { kind, name };
  if (from.yaml === undefined) now.generation = isDeleted ? 0 : generation - 1;
  else now.yaml = await readYaml(kind === "package" ? packagePath(name) : deploymentPath(name)).catch(unless(404, ""));
  return now.yaml === from.yaml && now.generation === from.generation ? [] : [{ from, now, isDeleted }];
}

/** Finds the conflicts of a text. Call it after the dry run, so that the two guards leave no gap. */
export const conflictsOf = async (applied: Applied): Promise<Conflict[]> => (await Promise.all(applied.things.map(conflictOf))).flat();

/** Shows the other changes. The text can't be applied until the user goes on. */
export function Conflicting({ conflicts, goOn }: { conflicts: Conflict[]; goOn: () => void }) {
  const areDeleted = conflicts.every((c) => c.isDeleted);
  return (
    <div class="failure" role="alert">
      <h2>
        Somebody {areDeleted ? "deleted" : "changed"} {listed(conflicts.map((c) => c.from.name))} after you {conflicts[0]!.from.yaml === undefined ? "applied" : "began to edit"} it
      </h2>
      <p>{areDeleted ? "Your text creates it again." : "To keep their change, copy it into your text. Otherwise your text undoes it."}</p>
      {conflicts.map(({ from, now }) => now.yaml && <Comparison label="Their change" lines={shorten(compare(from.yaml!, now.yaml))} />)}
      <button type="button" onClick={goOn}>
        Continue with my text
      </button>
    </div>
  );
}
