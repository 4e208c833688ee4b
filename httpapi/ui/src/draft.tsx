import { Act, useDoing } from "./actions";
import { readYaml } from "./code";
import { keep, kept } from "./kept";
import { session } from "./live";
import { Failure } from "./parts";
import { href } from "./route";
import { Store, useStore } from "./store";

// The text of the Apply page, and the buttons on other pages that fill it.

/** The draft, which survives a reload and visits to other pages. */
export const draft = new Store("");

/** A stored document as the user last saw it: by its YAML after Edit, or by its generation after Apply. */
export interface Origin {
  kind: string;
  name: string;
  yaml?: string;
  generation?: number;
}

/** The origins by KIND/NAME. They outlast a draft, because the next file may be about the same documents. */
export const origins = new Store<Record<string, Origin>>({});

export const idOf = ({ kind, name }: Origin): string => `${kind}/${name}`;

export const noteOrigins = (seen: Origin[]): void => origins.set({ ...origins.value, ...Object.fromEntries(seen.map((origin) => [idOf(origin), origin])) });

/** The drafts that buttons replaced. The Apply page offers them, so that no typed text is lost. */
const replaced = new Store<{ text: string; from: Origin[] }[]>([]);

/** The last text that needs no rescue, because a button made it or it was applied. */
export const safe = new Store("");

// A reload restores all these, but only for the user who typed them.
const draftKey = "oprc-pm.draft";
const parts = [draft, origins, replaced, safe] as Store<unknown>[];
session.follow(() => {
  const { principal } = session.value!;
  const [owner, ...values] = JSON.parse(kept(draftKey) || "[]") as unknown[];
  if (owner === principal && !draft.value) values.forEach((value, i) => parts[i]?.set(value));
  const save = (): void => keep(draftKey, JSON.stringify([principal, ...parts.map((part) => part.value)]));
  for (const part of parts) part.follow(save);
  save();
});

/** Opens the Apply page with a text. */
export function edit(text: string, from: Origin[] = []): void {
  if (draft.value.trim() && draft.value !== safe.value) replaced.set([{ text: draft.value, from: Object.values(origins.value) }, ...replaced.value]);
  noteOrigins(from);
  safe.set(text);
  draft.set(text);
  location.hash = href(["apply"]);
}

/** Offers the drafts that were replaced. */
export function Rescued() {
  const all = useStore(replaced);
  return (
    <>
      {all.map((one) => {
        const discard = (): void => replaced.set(all.filter((other) => other !== one));
        const restore = (): void => {
          discard();
          edit(one.text, one.from);
          safe.set(""); // the restored text is the user's own
        };
        return (
          <p class="reason busy buttons">
            <span>
              You have not applied an earlier draft, which starts with <code>{one.text.trim().split("\n", 1)[0]!.slice(0, 40)}</code>
            </span>
            <button type="button" onClick={restore}>
              Restore the draft
            </button>
            <button type="button" onClick={discard}>
              Discard it
            </button>
          </p>
        );
      })}
    </>
  );
}

/** Texts to start from. */
const examples = {
  packages: `name: hello
classes:
  - key: Greeter
    function_bindings:
      - name: greet
        function_key: greet
functions:
  - key: greet
    provision_config:
      container_image: example.com/greet:1
`,
  deployments: `key: greeter
package_name: hello
class_key: Greeter
`,
};

/** A package with its deployment, which needs nothing else to be valid. */
export const wholeExample = `${examples.packages}---\n${examples.deployments}`;

/** The main button of a list. It opens an example. */
export function New({ kind }: { kind: keyof typeof examples }) {
  return (
    <div class="actions">
      <Act kind={kind} look="main" onClick={() => edit(kind === "deployments" ? wholeExample : examples[kind])}>
        {{ packages: "New package", deployments: "New deployment" }[kind]}
      </Act>
    </div>
  );
}

/** Opens the YAML of a package or deployment on the Apply page. */
export function Edit({ kind, name, path, main, named }: { kind: "package" | "deployment"; name: string; path: string; main: boolean; named?: boolean }) {
  const { busy, error, run } = useDoing();
  const open = async (): Promise<void> => {
    const yaml = await readYaml(path);
    edit(yaml, [{ kind, name, yaml }]);
  };
  return (
    <>
      <Act kind={`${kind}s`} look={main ? "main" : undefined} busy={busy} onClick={() => void run(open)}>
        Edit{named && " " + name}
      </Act>
      {error && <Failure error={error} />}
    </>
  );
}
