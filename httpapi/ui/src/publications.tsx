import { useEffect } from "preact/hooks";
import { deploymentPath, read } from "./api";
import { quote } from "./invoke";
import { Ago, type Look, Mark, Said, capital, count, counted } from "./parts";
import { Versions } from "./publicationhistory";
import { useRead } from "./read";
import { href } from "./route";
import type { Deployment, Publication } from "./types";

/** How many sites are named for each publication. */
const mostSites = 5;

function lookOf({ suspended, sites, lacking = [] }: Publication): Look {
  if (suspended) return { word: "Suspended", sign: "warning", tone: "warn" };
  if (lacking.some((site) => site.stuck)) return { word: "Stuck", sign: "warning", tone: "warn" };
  if (lacking.some((site) => site.reason === "Underway")) return { word: "Delivering", sign: "moving", tone: "busy" };
  return lacking.length > 0 || sites === 0 ? { word: "Waiting", sign: "moving", tone: "calm" } : { word: "Delivered", sign: "check", tone: "good" };
}

/** The sites that lack some of a publication. Those that need a person come first, and the offline ones last. */
function gapsOf({ lacking = [], skipping = [] }: Publication): { cluster: string; text: string }[] {
  const rank = (site: (typeof lacking)[number]): number => (site.stuck ? 0 : site.reason === "Offline" ? 2 : 1);
  return [
    ...[...lacking].sort((a, b) => rank(a) - rank(b)).map((site) => ({ cluster: site.cluster, text: `${site.version ? "has version " + site.version : "lacks it"}. ${capital(site.message)}.` })),
    ...skipping.map((site) => ({ cluster: site.cluster, text: `has skipped ${counted(site.objects, "object")} that the class has deleted.` })),
  ];
}

/** The publications of a deployment. No watch announces them, so they are read again and again. */
export function Publications({ document }: { document: Deployment }) {
  const { key, volume_claim } = document;
  const { value, error, retry } = useRead(async () => (volume_claim ? (await read<Publication[]>(deploymentPath(key, "publications"))).body : []), [key, volume_claim]);
  useEffect(() => {
    if (!volume_claim) return;
    const timer = setTimeout(retry, value?.some((p) => p.lacking) ? 3000 : 10_000);
    return () => clearTimeout(timer);
  }, [value, error]);
  if (!value?.length) return null;
  return (
    <section aria-label="Publications">
      {value.map((p) => {
        const gaps = gapsOf(p);
        return (
          <div key={p.name}>
            <p class="progress">
              <Mark look={lookOf(p)} />
              <span>
                Version {p.version} of <strong>{p.name}</strong> is at {count(p.sites - (p.lacking?.length ?? 0))} of {counted(p.sites, "site")}
                {p.selector && " with " + p.selector}. It has {counted(p.objects, "object")}, and was published <Ago at={p.published_at} /> ago.
                {p.suspended && " The control plane was restored, so publish the newest file again."}
                {gaps.slice(0, mostSites).map(({ cluster, text }) => (
                  <span key={cluster}>
                    <br />
                    <a href={href(["clusters", cluster])}>{cluster}</a> <Said text={text} />
                  </span>
                ))}
                {gaps.length > mostSites && (
                  <>
                    <br />
                    <code>oprc-pm objects publish {quote(key)}</code> lists {count(gaps.length - mostSites)} more.
                  </>
                )}
              </span>
            </p>
            <Versions deployment={key} publication={p} changed={retry} />
          </div>
        );
      })}
    </section>
  );
}
