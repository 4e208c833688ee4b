import { byName } from "./names";
import { lookOfDeployment } from "./parts";
import type { State, Summary } from "./types";

// A filter is what people type: words, and terms with a key such as cluster:edge-1. All of them must fit, in any case.

export const states: State[] = ["down", "degraded", "unconfirmed", "moving", "running"];

/** Splits a filter into its terms. */
export const termsOf = (filter: string): string[] => filter.split(/\s+/).filter(Boolean);

/** Splits a term into one of the keys, or "", and its value. Both are in lower case. */
export function splitTerm(term: string, keys: readonly string[]): [key: string, value: string] {
  const lower = term.toLowerCase();
  const key = keys.find((k) => lower.startsWith(k + ":")) ?? "";
  return [key, key ? lower.slice(key.length + 1) : lower];
}

/** Whether one of the texts contains a word, which is in lower case. */
export const says = (word: string, ...texts: (string | false | undefined)[]): boolean => texts.some((text) => !!text && text.toLowerCase().includes(word));

const keys = ["is", "package", "class", "cluster", "deployment"];

/** The filter with another is:, or without one for "". */
export function withState(filter: string, state: string): string {
  const rest = termsOf(filter).filter((term) => splitTerm(term, keys)[0] !== "is");
  return [...rest, ...(state ? ["is:" + state] : [])].join(" ");
}

export const stateIn = (filter: string): string => termsOf(filter).map((term) => splitTerm(term, keys)).find(([key]) => key === "is")?.[1] ?? "";

/** A shorter word is only looked for in names, because it would be in the state of nearly every row. */
const leastStateLetters = 4;

/** Tells whether a deployment fits a filter. */
export function matcher(filter: string): (d: Summary) => boolean {
  const tests = termsOf(filter).map((term): ((d: Summary) => boolean) => {
    const [key, wanted] = splitTerm(term, keys);
    if (wanted === "") return () => true; // still being typed
    switch (key) {
      case "is":
        return (d) => d.state.startsWith(wanted) || says(" " + wanted, " " + lookOfDeployment(d).word);
      case "package":
        return (d) => d.package_name.toLowerCase() === wanted;
      case "class":
        return (d) => d.class_key.toLowerCase() === wanted;
      case "cluster":
        return (d) => d.clusters.some((cluster) => cluster.toLowerCase() === wanted);
      default:
        return key || wanted.length < leastStateLetters ? (d) => says(wanted, d.key) : (d) => says(wanted, d.key, d.state, lookOfDeployment(d).word, d.why);
    }
  });
  return (d) => tests.every((test) => test(d));
}

const rank: Record<State, number> = { down: 0, degraded: 1, unconfirmed: 2, moving: 3, running: 4 };

/** Sorts the worst state first, and then the newest. */
export function worstFirst(a: Summary, b: Summary): number {
  const byState = rank[a.state] - rank[b.state];
  if (byState !== 0) return byState;
  if (a.state !== "running" && a.since !== b.since) return (a.since ?? "") < (b.since ?? "") ? 1 : -1;
  return byName(a.key, b.key);
}

/** Puts deployments in order. Most are running, and go by name. */
export function inOrder(all: Summary[]): Summary[] {
  const [ill, well]: [Summary[], Summary[]] = [[], []];
  for (const d of all) (d.state === "running" ? well : ill).push(d);
  return ill.sort(worstFirst).concat(well.sort(worstFirst));
}

/**
 * Puts deployments that changed into their places in a list that is in order. Sorting all of
 * ten thousand four times a second would take a tenth of a processor.
 */
export function reorder(list: Summary[], byKey: Map<string, Summary>, changed: Iterable<string>): Summary[] {
  const fresh = [...changed].flatMap((key) => byKey.get(key) ?? []).sort(worstFirst);
  const ordered: Summary[] = [];
  let next = 0;
  for (const d of list) {
    if (byKey.get(d.key) !== d) continue; // it changed, or is gone
    while (next < fresh.length && worstFirst(fresh[next]!, d) < 0) ordered.push(fresh[next++]!);
    ordered.push(d);
  }
  return ordered.concat(fresh.slice(next));
}

const parameters: Record<string, string> = { package: "package_name", class: "class_key", cluster: "cluster", deployment: "name_pattern" };

/** The part of a filter that the server can answer, as a query; "": there is none. */
export function questionOf(filter: string): string {
  const query = new URLSearchParams();
  for (const term of termsOf(filter)) {
    const colon = term.indexOf(":");
    const parameter = parameters[splitTerm(term, keys)[0]];
    if (parameter && colon < term.length - 1) query.set(parameter, term.slice(colon + 1));
    else if (colon < 0) query.set("name_pattern", term);
  }
  return query.toString();
}
