import { useState } from "preact/hooks";
import { Opener } from "./actions";
import { Comparison } from "./code";
import { Confirm, dryRun } from "./confirm";
import { compare, shorten } from "./diff";

// A value is edited and sent as text, and never parsed, so large integers and decimals stay exact.

/** A longer value would make the field slow. */
const mostCharacters = 100_000;

interface Entry {
  id: string;
  entry: string;
  value: string;
  /** Where to put the new value. */
  path: string;
  done: () => void;
}

/** The button that changes one entry of an object. A field would turn carriage returns into line feeds, so such a value has none. */
export function ChangeEntry(entry: Entry) {
  if (entry.value.length > mostCharacters || entry.value.includes("\r") || !entry.entry) return null;
  return (
    <Opener kind="deployments" about={entry.entry} dialog={(close) => <EntryDialog {...entry} close={close} />}>
      Change…
    </Opener>
  );
}

function isJSON(text: string): boolean {
  try {
    return JSON.parse(text), true;
  } catch {
    return false;
  }
}

function EntryDialog({ id, entry, value, path, done, close }: Entry & { close: () => void }) {
  const [text, setText] = useState(value);
  return (
    <Confirm<{ before?: string }>
      title={`Change entry ${entry} of ${id}`}
      command=""
      kind="deployments"
      close={close}
      form={<textarea aria-label="Value" rows={6} spellcheck={false} value={text} onInput={(e) => setText(e.currentTarget.value)} />}
      inputs={[text]}
      preview={() => (text === value ? null : dryRun("PUT", path, text))}
      action={({ before }) => (before === text ? null : { name: "Write the entry" })}
      done={done}
    >
      {({ before = "" }) => (
        <>
          {before !== value && <p class="note">The entry has changed since the page read it.</p>}
          <Comparison label="Changes to the entry" lines={shorten(compare(before, text))} />
          {isJSON(before) && !isJSON(text) && <p class="note">The present value is JSON, and the new one is not, so the class may fail to read it.</p>}
          <p>The object's other entries stay as they are. A later publication of this entry overwrites your value.</p>
        </>
      )}
    </Confirm>
  );
}
