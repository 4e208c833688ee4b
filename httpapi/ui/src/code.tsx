import { send } from "./api";
import type { shorten } from "./diff";
import { counted } from "./parts";
import { Status, useRead } from "./read";

/** A line of YAML: its indent with any dashes, a key with its colon, and the rest. */
const yamlLine = /^(\s*(?:- )*)([\w./"-]+:(?= |$))?(.*)$/s;
const literal = /^ ?(-?[\d.]+|true|false|null|\[\]|\{\})$/;

/** A longer text stays plain, because its colours would block the page. */
const mostColoured = 200_000;

/** YAML with colours for keys, numbers and comments. The text itself stays as it is. */
export function Yaml({ text, label }: { text: string; label: string }) {
  const coloured = (line: string) => {
    const [, indent = "", key, rest = ""] = yamlLine.exec(line)!;
    const kind = literal.test(rest) ? "literal" : !key && rest.startsWith("#") ? "soft" : "";
    const parts = [indent, key && <span class="field">{key}</span>, kind ? <span class={kind}>{rest}</span> : rest];
    return [<span style={`--hang:${Math.min(indent.length + 2, 20)}ch`}>{parts}</span>, "\n"];
  };
  return (
    <pre class="yaml" tabIndex={0} role="region" aria-label={label}>
      {text.length > mostColoured ? text : text.replace(/\n$/, "").split("\n").map(coloured)}
    </pre>
  );
}

/** Reads a package or a deployment in the form that apply takes. */
export const readYaml = async (path: string): Promise<string> => (await send(path + "?view=yaml")).text();

/** The YAML tab of a page. It reads again when version changes. */
export function YamlTab({ name, get, version }: { name: string; get: () => Promise<string>; version: unknown }) {
  const reading = useRead(get, [name], [version]);
  return (
    <>
      <Status of={reading} />
      {reading.value !== null && <Yaml text={reading.value} label={"YAML of " + name} />}
    </>
  );
}

/** Writes a JSON object as YAML, for documents that the API has only as JSON. A list stays on one line. */
export function asYaml(document: object, indent = ""): string {
  const scalar = (v: unknown): string => (typeof v === "string" && /^(?!(true|false|null)$)[a-z][\w.:/-]*\w$/.test(v) ? v : JSON.stringify(v));
  const nested = (v: unknown): v is object => typeof v === "object" && v !== null && !Array.isArray(v) && Object.keys(v).length > 0;
  return Object.entries(document)
    .map(([key, v]) => `${indent}${scalar(key)}:${nested(v) ? "\n" + asYaml(v, indent + "  ") : ` ${scalar(v)}\n`}`)
    .join("");
}

const tones: Record<string, string> = { "+": "good", "−": "bad" };

/** A comparison that the console made itself. */
export function Comparison({ lines, label }: { lines: ReturnType<typeof shorten>; label: string }) {
  return <Diff label={label} lines={lines.map((line) => (line ? `${line.sign} ${line.text}` : "⋯"))} />;
}

/** The lines of a comparison. Each starts with its sign, so the colours only repeat it. */
function Diff({ lines, label }: { lines: string[]; label: string }) {
  return (
    <pre class="diff" tabIndex={0} role="region" aria-label={label}>
      {lines.map((line, i) => (
        <div key={i} class={tones[line.charAt(0)] ?? "soft"} style={`--hang:${Math.min(/^.? */s.exec(line)![0].length + 2, 20)}ch`}>
          {line}
        </div>
      ))}
    </pre>
  );
}

const mostLines = 400;

/** A comparison that the server made, as a unified diff. */
export function Patch({ text, label }: { text: string; label: string }) {
  // Without the names of both sides, and without a gap before the first line.
  const lines = text.split("\n").slice(2, -1).filter((line) => !/^@@ -[01],\d+ \+[01],/.test(line));
  const shown = lines.slice(0, mostLines).map((line) => (line.startsWith("@@") ? "⋯" : line.replace(/^-/, "−").replace(/^(.)/, "$1 ")));
  if (lines.length > mostLines) shown.push(counted(lines.length - mostLines, "more line"));
  return <Diff label={label} lines={shown} />;
}
