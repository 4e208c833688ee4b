import { href, route } from "./route";
import { useStore } from "./store";

// The site that a user has chosen on a deployment's page is in the address, so it stays across the tabs.

export const useSite = (): string => useStore(route).query.get("cluster") ?? "";

/** Chooses a site. With any, there is also that option for none. */
export function SiteChoice({ clusters, chosen, any }: { clusters: string[]; chosen: string; any?: string }) {
  const choose = (cluster: string) => (location.hash = href(route.value.path, { ...Object.fromEntries(route.value.query), cluster, cursor: "" }));
  return (
    <select aria-label="Cluster" value={chosen} onChange={(e) => choose(e.currentTarget.value)}>
      {any && <option value="">{any}</option>}
      {[...new Set([...clusters, chosen])].filter(Boolean).map((c) => (
        <option key={c}>{c}</option>
      ))}
    </select>
  );
}
