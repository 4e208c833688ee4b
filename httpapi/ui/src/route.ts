import { Store } from "./store";

/** What the address asks for: #/deployments/cart/events?q=… */
export interface Route {
  path: string[];
  query: URLSearchParams;
}

function read(): Route {
  const [path = "", query = ""] = location.hash.replace(/^#\/?/, "").split("?", 2);
  return { path: path.split("/").filter(Boolean).map(decoded), query: new URLSearchParams(query) };
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // somebody typed it
  }
}

export const route = new Store(read());

addEventListener("hashchange", () => route.set(read()));

/** The query of an address with its question mark, without the empty values. */
export function search(query: Record<string, string>): string {
  const given = Object.entries(query).filter(([, value]) => value !== "");
  return given.length > 0 ? "?" + new URLSearchParams(given) : "";
}

/** The address of a page. */
export function href(path: string[], query: Record<string, string> = {}): string {
  return "#/" + path.map(encodeURIComponent).join("/") + search(query);
}

/** Changes the address without a step in the browser's history. */
export function replace(address: string): void {
  history.replaceState(history.state, "", address);
  route.set(read());
}

export const deploymentHref = (key: string, tab = ""): string => href(["deployments", key, tab].filter(Boolean));
export const packageHref = (name: string, tab = ""): string => href(["packages", name, tab].filter(Boolean));
export const clusterHref = (name: string, tab = ""): string => href(["clusters", name, tab].filter(Boolean));
export const filterHref = (filter: string): string => href(["deployments"], { q: filter });
