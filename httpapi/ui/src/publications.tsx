import { deploymentPath, get } from "./api";
import { quote } from "./invoke";
import { Ago, type Look, Mark, Said, capital, count, counted } from "./parts";
import { Versions } from "./publicationhistory";
import { Status, usePolling, useRead } from "./read";
import { href } from "./route";
import type { Deployment, Publication } from "./types";

/** How many sites are named for each publication. */
const mostSites = 5;

function lookOf({ lost, suspended, sites, lacking = [] }: Publication): Look {
  if (lost) return { word: "File lost", sign: "warning", tone: "warn" };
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
  const reading = useRead(async () => (volume_claim ? get<Publication[]>(deploymentPath(key, "publications")) : []), [key, volume_claim]);
  const { value, error, retry } = reading;
  usePolling(reading, value?.some((p) => p.lacking) ? 3000 : 10_000);
  if (!error && !value?.length) return null;
  return (
    <section aria-label="Publications">
      <Status of={reading} />
      {value?.map((p) => {
        const gaps = gapsOf(p);
        return (
          <div key={p.name}>
            <p class="progress">
              <Mark look={lookOf(p)} />
              <span>
                Version {p.version} of <strong>{p.name}</strong> is at {count(p.sites - (p.lacking?.length ?? 0))} of {counted(p.sites, "site")}
                {p.selector && " with " + p.selector}. It has {counted(p.objects, "object")}, and was published <Ago at={p.published_at} /> ago.
                {p.lost && " Its file is gone from the destination, so no new or repaired site gets it. Publish it again."}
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
