import { Act, useDoing } from "./actions";
import { readYaml } from "./code";
import { Failure } from "./parts";
import { href } from "./route";
import { Store } from "./store";

// The text of the Apply page, and the buttons on other pages that fill it.

/** The draft, which survives visits to other pages. */
export const draft = new Store("");

/** The draft that a button replaced. The Apply page offers it, so that no typed text is lost. */
export const replaced = new Store("");

/** The last text that needs no rescue, because a button made it or it was applied. */
export const safe = new Store("");

/** Opens the Apply page with a text. */
export function edit(text: string): void {
  if (draft.value.trim() && draft.value !== safe.value) replaced.set(draft.value);
  safe.set(text);
  draft.set(text);
  location.hash = href(["apply"]);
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
  clusters: `name: edge-1
base_url: # write the URL of the cluster's CRM here, with its scheme and port
`,
};

/** A package with its deployment, which needs nothing else to be valid. */
export const wholeExample = `${examples.packages}---\n${examples.deployments}`;

/** The main button of a list. It opens an example. */
export function New({ kind }: { kind: keyof typeof examples }) {
  return (
    <div class="actions">
      <Act kind={kind} look="main" onClick={() => edit(kind === "deployments" ? wholeExample : examples[kind])}>
        {{ packages: "New package", deployments: "New deployment", clusters: "Connect a cluster" }[kind]}
      </Act>
    </div>
  );
}

/** Opens the YAML of a package or deployment on the Apply page. */
export function Edit({ kind, path, main }: { kind: "packages" | "deployments"; path: string; main: boolean }) {
  const { busy, error, run } = useDoing();
  return (
    <>
      <Act kind={kind} look={main ? "main" : undefined} busy={busy} onClick={() => void run(async () => edit(await readYaml(path)))}>
        Edit
      </Act>
      {error && <Failure error={error} />}
    </>
  );
}
