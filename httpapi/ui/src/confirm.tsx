import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Act, type Kind, Lack, rescueFocus, useDoing } from "./actions";
import { type Allowed, Refused, isMistake, useAllowed } from "./allow";
import { type ApiError, send, words } from "./api";
import { Failure, Loading, Said, capital } from "./parts";
import { useCalm, useRead } from "./read";

// Every dialog that changes something is a Confirm. Its button can only send the request that its preview has made, and
// that request carries the preview as a precondition.

/** What a change would do, and the request that makes exactly that change. */
export interface Preview<T> {
  shown: T;
  warnings?: string[];
  confirm: () => Promise<Response>;
}

export const previewHeader = "X-Oprc-Preview";

/** Sends a request as a dry run. A body that is no text is sent as JSON. pin may replace a name in the path by what it stood for. */
export async function dryRun<T>(method: string, path: string, body?: string | object, pin = (_: T) => path): Promise<Preview<T>> {
  const isText = typeof body === "string";
  const request = (to: string, tag: string | null) =>
    send(to, { method, body: isText ? body : (JSON.stringify(body) ?? null), headers: { "Content-Type": isText ? "application/octet-stream" : "application/json", ...(tag && { [previewHeader]: tag }) } });
  const response = await request(path + (path.includes("?") ? "&" : "?") + "dry_run=true", null);
  const shown = (await response.json()) as T;
  const warnings = [...(response.headers.get("Warning") ?? "").matchAll(/"([^"]*)"/g)].map((quoted) => quoted[1]!);
  return { shown, warnings, confirm: () => request(pin(shown), response.headers.get(previewHeader)) };
}

/** The frame of a dialog. command is the same on the command line. */
export function Dialog({ title, command, close, buttons, children }: { title: string; command: string; close: () => void; buttons: (end: () => void) => ComponentChildren; children: ComponentChildren }) {
  const box = useRef<HTMLDialogElement>(null);
  const end = (): void => box.current?.close();
  useLayoutEffect(() => {
    box.current?.showModal();
    return () => void requestAnimationFrame(() => rescueFocus()); // the button that opened it may be gone
  }, []);
  return (
    <dialog ref={box} onClose={close} aria-label={title}>
      <h2>{title}</h2>
      <div class="preview">{children}</div>
      {command && (
        <p class="soft">
          Command line: <code>{command.split(" ").map((word, i) => [i > 0 && " ", <span>{word}</span>])}</code>
        </p>
      )}
      <div class="buttons">
        {buttons(end)}
        <button type="button" onClick={end}>
          Cancel
        </button>
      </div>
    </dialog>
  );
}

/** The button of a preview. With a guard, the user must first type that word. */
interface Action {
  name: string;
  destroys?: boolean;
  guard?: string;
}

/** A text that may depend on the preview, or on why there is none. */
type Text<T> = string | ((shown: T | undefined, error: ApiError | null) => string);

/** The pause in typing that starts a new preview, in ms. */
const typingMillis = 300;

/** Shows what a change would do, and makes it. If the server refuses because the state has changed, it shows a new preview. */
export function Confirm<T>({ title, command, kind, close, form, inputs = [], preview, action, refusal, done, children }: {
  title: Text<T>;
  command: Text<T>;
  kind: Kind;
  close: () => void;
  /** The fields in which the user describes the change, and their values. */
  form?: ComponentChildren;
  inputs?: unknown[];
  /** It returns null while the form is incomplete. */
  preview: (allowed: Allowed) => Promise<Preview<T>> | null;
  /** It returns null if there is nothing to do. */
  action: (shown: T) => Action | null;
  /** The ways on after the server has refused the preview. */
  refusal?: (error: ApiError) => ComponentChildren;
  done?: () => void;
  children: (shown: T) => ComponentChildren;
}) {
  const question = JSON.stringify(inputs);
  const allowed = useAllowed(question);
  const [outdated, setOutdated] = useState<ApiError | null>(null);
  const [typed, setTyped] = useState("");
  const { value, error, retry } = useRead(async () => ({ question, answer: await preview(allowed) }), [useCalm(question, typingMillis), allowed.flags, outdated]);
  const current = value?.question === question && !error ? value : null;
  const answer = current?.answer;
  const act = answer && action(answer.shown);
  const doing = useDoing();
  const confirm = async (end: () => void): Promise<void> => {
    try {
      await answer!.confirm();
    } catch (failure) {
      if (![404, 409, 412].includes(words(failure).status)) throw failure;
      setTyped("");
      return setOutdated(words(failure));
    }
    end();
    done?.();
  };
  const text = (of: Text<T>): string => (typeof of === "string" ? of : of(answer?.shown, error));
  const buttons = (end: () => void) => (
    <>
      {act && (
        // The second click of a double click must not confirm a new preview.
        <Act kind={kind} look={act.destroys ? "main danger" : "main"} busy={doing.busy || (!!act.guard && typed.trim() !== act.guard)} onClick={(click) => click.detail > 1 || void doing.run(() => confirm(end))}>
          {act.name}
        </Act>
      )}
      <Lack kind={kind} />
    </>
  );
  return (
    <Dialog title={text(title)} command={text(command) && text(command) + allowed.flags} close={close} buttons={buttons}>
      {form}
      {outdated && (
        <p class="reason warn" role="alert">
          <span>Something has changed since the preview, so nothing was done. This is how it looks now.</span>
        </p>
      )}
      {error ? <Refusal error={error} allowed={allowed} retry={retry} ways={refusal?.(error)} /> : !current && <Loading />}
      {answer && children(answer.shown)}
      {answer?.warnings?.map((warning) => (
        <p class="note" key={warning}>
          <Said text={capital(warning)} />
        </p>
      ))}
      {act?.guard && (
        <p>
          <label>
            <span>
              To continue, type <code>{act.guard}</code>
            </span>
            <input type="text" autocomplete="off" spellcheck={false} value={typed} onInput={(e) => setTyped(e.currentTarget.value)} />
          </label>
        </p>
      )}
      {doing.error && <Failure error={doing.error} />}
    </Dialog>
  );
}

/** Why there is no preview. The user has not written the request, so positions in it are left out. */
function Refusal({ error, allowed, retry, ways }: { error: ApiError; allowed: Allowed; retry: () => void; ways: ComponentChildren }) {
  if (isMistake(error)) return <Refused error={error} allowed={allowed} children={ways} />;
  if (![400, 403, 404, 409].includes(error.status)) return <Failure error={error} retry={retry} />;
  const problems = error.status === 400 ? error.problems.map((p) => p.message) : [];
  return (
    <>
      {(problems.length > 0 ? problems : [error.message]).map((problem) => (
        <p class="note" role="alert" key={problem}>
          <Said text={capital(withoutPosition(problem))} />
        </p>
      ))}
      {ways}
    </>
  );
}

export const withoutPosition = (message: string): string => message.replace(/ \(line \d+(, column \d+)?\)$/, "");
