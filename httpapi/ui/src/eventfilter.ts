import { says, splitTerm, termsOf } from "./filter";
import type { PlatformEvent } from "./types";

// A filter of events is what people type: a text, and what they are about, as cluster:edge-1.

export const eventTypes = ["Normal", "Warning", "Alarm"] as const;

export const subjects = [
  ["deployment", "Deployments"],
  ["cluster", "Clusters"],
  ["package", "Packages"],
  ["node", "Servers"],
] as const;

const keys = ["by", ...subjects.map(([kind]) => kind)];

export interface EventFilter {
  /** None: all. */
  types: string[];
  /** Each has a key or none, and a value. A subject without a value stands for all of its kind. */
  terms: [key: string, value: string][];
}

export const eventFilter = (typed: string, types: string): EventFilter => ({ types: types.split(",").filter(Boolean), terms: termsOf(typed).map((term) => splitTerm(term, keys)) });

const isSubject = (key: string): boolean => key !== "" && key !== "by";

/** The kind of subject that a filter names first, or "". */
export const subjectIn = (f: EventFilter): string => f.terms.find(([key]) => isSubject(key))?.[0] ?? "";

/** What was typed, about another kind of things, or for "" about any. */
export function withSubject(typed: string, kind: string): string {
  const rest = termsOf(typed).filter((term) => !isSubject(splitTerm(term, keys)[0]));
  return [...(kind ? [kind + ":"] : []), ...rest].join(" ");
}

/** The clusters in which an event happened, as model.Event.Where finds them. */
export const whereOf = (e: PlatformEvent): string[] => e.clusters ?? (e.cluster ? [e.cluster] : e.kind === "cluster" ? [e.name] : []);

/** A term that names a cluster asks for its whole timeline, with the events of the deployments there. */
const isTimeline = ([key, value]: [string, string]): boolean => key === "cluster" && value !== "";

/** What the server can do of a filter. It searches for one text, so it gets the longest. fitsFilter does the rest. */
export function eventQuery({ types, terms }: EventFilter): string {
  const texts = terms.map(([, value]) => value).filter((value) => !eventTypes.some((type) => says(value, type)));
  const given = { type: types.join(","), kind: terms.find((term) => isSubject(term[0]) && !isTimeline(term))?.[0], text: texts.sort((a, b) => b.length - a.length)[0] };
  return new URLSearchParams(Object.entries(given).filter((pair): pair is [string, string] => !!pair[1])).toString();
}

/** Tells whether an event fits all terms of a filter. */
export function fitsFilter(e: PlatformEvent, { types, terms }: EventFilter): boolean {
  const fits = (term: [string, string]): boolean => {
    const [key, value] = term;
    if (isTimeline(term)) return whereOf(e).some((cluster) => cluster.toLowerCase() === value);
    if (isSubject(key)) return e.kind === key && (!value || e.name.toLowerCase() === value);
    return !value || says(value, e.by, e.by_name) || (!key && says(value, e.name, e.message, e.reason, e.type, ...whereOf(e)));
  };
  return (types.length === 0 || types.includes(e.type)) && terms.every(fits);
}
