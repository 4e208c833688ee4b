import { Act, useDoing } from "./actions";
import { readYaml } from "./code";
import { Failure } from "./parts";
import { href } from "./route";
import { Store, useStore } from "./store";

// The text of the Apply page, and the buttons on other pages that fill it.

/** The draft, which survives visits to other pages. */
export const draft = new Store("");

/** The stored document from which Edit made a draft. */
export interface Origin {
  kind: "package" | "deployment";
  name: string;
  path: string;
  /** Its YAML as the user last saw it. */
  yaml: string;
}

/** The origin of the draft, if it has one. */
export const origin = new Store<Origin | null>(null);

/** The drafts that buttons replaced. The Apply page offers them, so that no typed text is lost. */
export const replaced = new Store<{ text: string; from: Origin | null }[]>([]);

/** The last text that needs no rescue, because a button made it or it was applied. */
export const safe = new Store("");

/** Opens the Apply page with a text. */
export function edit(text: string, from: Origin | null = null): void {
  if (draft.value.trim() && draft.value !== safe.value) replaced.set([{ text: draft.value, from: origin.value }, ...replaced.value]);
  origin.set(from);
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
export function Edit({ main, named, ...edited }: Omit<Origin, "yaml"> & { main: boolean; named?: boolean }) {
  const { busy, error, run } = useDoing();
  const open = async (): Promise<void> => {
    const yaml = await readYaml(edited.path);
    edit(yaml, { ...edited, yaml });
  };
  return (
    <>
      <Act kind={`${edited.kind}s`} look={main ? "main" : undefined} busy={busy} onClick={() => void run(open)}>
        Edit{named && " " + edited.name}
      </Act>
      {error && <Failure error={error} />}
    </>
  );
}
