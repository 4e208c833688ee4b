import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Act, Lack, useDoing, useLack } from "./actions";
import { type Allowed, Refused, isMistake, useAllowed } from "./allow";
import { type ApiError, send, words } from "./api";
import { Changes, Mistakes, Outcome, Problems, removals } from "./applied";
import { Yaml } from "./code";
import { previewHeader } from "./confirm";
import { type Conflict, Conflicting, conflictsOf } from "./conflict";
import { Rescued, draft, edit, noteOrigins, safe, wholeExample } from "./draft";
import { Failure, counted } from "./parts";
import { useFailure } from "./read";
import { Rehearse } from "./rehearse";
import { useStore } from "./store";
import type { Applied } from "./types";

/** The result of a dry run. */
interface Preview {
  text: string;
  applied: Applied | null;
  /** Identifies the previewed state. Applying fails if that state has changed. */
  tag: string;
  conflicts?: Conflict[];
  error: ApiError | null;
  /** Which question it answers. */
  attempt: number;
}

/** The pause in typing that starts a dry run, in ms. */
const pause = 300;

const post = (path: string, text: string, init: RequestInit = {}): Promise<Response> =>
  send(path, { ...init, method: "POST", body: text, headers: { "Content-Type": "application/yaml", ...init.headers } });

/** Asks what a text would do, each time it has been changed. */
function usePreview(text: string, permitted: boolean, allowed: Allowed): { preview: Preview | null; current: boolean; again: () => void } {
  const [preview, setPreview] = useState<Preview | null>(null);
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    if (!text.trim() || !permitted) return setPreview(null);
    const asking = new AbortController();
    const timer = setTimeout(async () => {
      try {
        const response = await post(allowed.on("/api/v1/apply?dry_run=true"), text, { signal: asking.signal });
        const applied = (await response.json()) as Applied;
        const conflicts = await conflictsOf(applied);
        if (!asking.signal.aborted) setPreview({ text, applied, tag: response.headers.get(previewHeader) ?? "", conflicts, error: null, attempt });
      } catch (failure) {
        if (!asking.signal.aborted) setPreview({ text, applied: null, tag: "", error: words(failure), attempt });
      }
    }, pause);
    return () => {
      clearTimeout(timer);
      asking.abort();
    };
  }, [text, permitted, allowed.flags, attempt]);
  // The answer to an earlier draft with the same text may be out of date.
  useLayoutEffect(() => setAttempt((n) => n + 1), [text]);
  return { preview, current: preview?.text === text && preview.attempt === attempt, again: () => setAttempt((n) => n + 1) };
}

export function ApplyPage() {
  const text = useStore(draft);
  const lack = useLack("packages");
  const editor = useRef<HTMLTextAreaElement>(null);
  const allowed = useAllowed(text);
  const { preview, current, again } = usePreview(text, lack === "", allowed);
  const { busy, error, run } = useDoing();
  const [done, setDone] = useState<{ text: string; applied: Applied } | null>(null);
  const applied = done?.text === text ? done.applied : (preview?.applied ?? null);
  const changes = applied?.things.filter((t) => t.outcome !== "unchanged").length ?? 0;
  const wrong = current ? (preview?.error?.problems ?? preview?.applied?.problems.filter((p) => p.mistake) ?? []) : [];
  const conflicts = (done?.text !== text && preview?.conflicts) || [];
  // "Applied" must not come back with the same text, because somebody may have changed the documents since.
  useLayoutEffect(() => setDone(null), [text]);
  useFailure(preview?.error);
  const goOn = (): void => {
    noteOrigins(conflicts.map((c) => c.now));
    again();
  };
  const apply = (): Promise<boolean> =>
    run(async () => {
      try {
        const response = await post(allowed.on("/api/v1/apply"), text, { headers: { [previewHeader]: preview!.tag } });
        safe.set(text);
        const stored = (await response.json()) as Applied;
        noteOrigins(stored.things.flatMap(({ kind, name, generation }) => (generation ? [{ kind, name, generation }] : [])));
        setDone({ text, applied: stored });
      } catch (failure) {
        again(); // after any result, show the current state
        if (!isMistake(words(failure))) throw failure; // the preview offers the override
      }
    });
  return (
    <>
      <h1>Apply</h1>
      <Rescued />
      <div class="apply">
        <Editor field={editor} text={text} wrong={wrong.map((p) => p.line ?? 0)} disabled={lack !== ""} />
        <section aria-label="What would change" aria-busy={!current && text.trim() !== ""}>
          <Lack kind="packages" />
          {error && <Failure error={error} />}
          {!text.trim() && !lack && (
            <>
              <h2>Paste YAML, or start with an example</h2>
              <p class="soft">You see the changes before anything is stored. This is an example:</p>
              <Yaml text={wholeExample} label="Example" />
              <div class="buttons">
                <Act kind="packages" look="main" onClick={() => edit(wholeExample)}>
                  Use this example
                </Act>
              </div>
              <Rehearse text="" ready allowed={allowed} />
            </>
          )}
          {preview?.error && <Refusal error={preview.error} allowed={allowed} retry={again} goTo={(line) => goToLine(editor.current, line)} />}
          {conflicts.length > 0 && <Conflicting conflicts={conflicts} goOn={goOn} />}
          {applied && (
            <>
              <Outcome applied={applied} />
              <Mistakes problems={applied.problems.filter((p) => p.mistake)} goTo={(line) => goToLine(editor.current, line)} />
              {!applied.stored && changes > 0 && (
                <div class="buttons">
                  <Act kind="packages" look={removals(applied) ? "main danger" : "main"} busy={busy || !current || conflicts.length > 0} onClick={() => void apply()}>
                    Apply {counted(changes, "change")}
                  </Act>
                  <code>oprc-pm apply -f FILE{allowed.flags}</code>
                </div>
              )}
              <Problems problems={applied.problems.filter((p) => !p.mistake)} goTo={(line) => goToLine(editor.current, line)} />
              <Changes applied={applied} goTo={(line) => goToLine(editor.current, line)} />
              {!applied.stored && <Rehearse text={text} ready={current} allowed={allowed} />}
            </>
          )}
        </section>
      </div>
    </>
  );
}

/** A text that cannot be stored: where it is wrong, or why not. */
function Refusal({ error, allowed, retry, goTo }: { error: ApiError; allowed: Allowed; retry: () => void; goTo: (line: number) => void }) {
  if (isMistake(error)) return <Refused error={error} allowed={allowed} />;
  if (error.problems.length === 0) return <Failure error={error} retry={retry} />;
  return (
    <div class="failure" role="alert">
      <h2>{error.status === 400 ? "This YAML is not valid" : "This can't be applied"}</h2>
      <Problems problems={error.problems} goTo={goTo} />
    </div>
  );
}

const mostMarked = 100;

/** A red band behind a line. The field has 12 px of padding, and its lines are 20 px high. */
const band = (line: number): string => `linear-gradient(var(--bad-tint) 0 0) 0 ${20 * line - 8}px / 100% 20px no-repeat local`;

/** A field for YAML, with the numbers of its lines. It marks the wrong ones. Files can be dropped on it. */
function Editor({ field, text, wrong, disabled }: { field: { current: HTMLTextAreaElement | null }; text: string; wrong: number[]; disabled: boolean }) {
  const numbers = useRef<HTMLPreElement>(null);
  const lines = text.split("\n").length;
  const marked = [...new Set(wrong)].filter((line) => line > 0 && line <= lines).sort((a, b) => a - b).slice(0, mostMarked);
  // The numbers between two marks are one text, because there may be many thousands.
  const between = (after: number, before: number): string => Array.from({ length: before - after - 1 }, (_, i) => `  ${after + i + 1}\n`).join("");
  useLayoutEffect(() => {
    if (!text) field.current?.focus(); // users come here to paste
  }, []);
  const take = async (files: FileList | null | undefined): Promise<void> => {
    if (!files?.length || disabled) return;
    const texts = await Promise.all([...files].map((file) => file.text()));
    edit(texts.map((t) => t.replace(/\n?$/, "\n")).join("---\n"));
  };
  return (
    <div class="editor">
      <div class="lines">
        <pre ref={numbers} aria-hidden="true">
          {marked.map((line, i) => [between(marked[i - 1] ?? 0, line), <mark>{`! ${line}\n`}</mark>])}
          {between(marked.at(-1) ?? 0, lines + 1)}
        </pre>
        <textarea
          ref={field}
          aria-label="What to apply, as YAML"
          placeholder="Paste YAML, or drop files here"
          spellcheck={false}
          autocomplete="off"
          wrap="off"
          style={{ background: marked.map(band).join() }}
          disabled={disabled}
          value={text}
          onInput={(e) => draft.set(e.currentTarget.value)}
          onScroll={(e) => numbers.current && (numbers.current.scrollTop = e.currentTarget.scrollTop)}
          onDragOver={(e) => e.dataTransfer?.types.includes("Files") && e.preventDefault()}
          onDrop={(e) => {
            if (!e.dataTransfer?.files.length) return; // a text: the field takes it
            e.preventDefault();
            void take(e.dataTransfer.files);
          }}
        />
      </div>
      <label class="soft">
        Or from files{" "}
        <input
          type="file"
          multiple
          accept=".yml,.yaml,.json"
          disabled={disabled}
          onChange={(e) => {
            const field = e.currentTarget;
            void take(field.files).then(() => (field.value = "")); // so that the same file can be chosen again
          }}
        />
      </label>
    </div>
  );
}

/** Selects a line, and brings it into sight. */
function goToLine(field: HTMLTextAreaElement | null, line: number): void {
  if (!field) return;
  const before = field.value.split("\n").slice(0, line - 1);
  const start = before.reduce((sum, l) => sum + l.length + 1, 0);
  const end = field.value.indexOf("\n", start);
  field.focus();
  field.setSelectionRange(start, end < 0 ? field.value.length : end);
  const height = parseFloat(getComputedStyle(field).lineHeight);
  field.scrollTop = (line - 4) * height;
  field.scrollLeft = 0;
}
