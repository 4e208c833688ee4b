import { useState } from "preact/hooks";
import { Opener } from "./actions";
import { isMistake } from "./allow";
import { deploymentPath } from "./api";
import { Confirm, dryRun } from "./confirm";
import { quote } from "./invoke";
import { Mark, Moment, count, counted } from "./parts";
import type { Publication, PublicationVersion, PublishResult } from "./types";

/** How many ids the preview of an undo names. */
const mostIds = 10;

function whatChanged(v: PublicationVersion): string {
  const counts = (["new", "changed", "dropped"] as const).filter((kind) => v[kind] > 0).map((kind) => `${count(v[kind])} ${kind}`);
  return [counted(v.objects, "object"), ...counts].join(", ") + (v.returns_to ? `; returns to version ${v.returns_to}` : "") + (v.selector ? `; for ${v.selector}` : "");
}

/** The kept versions of a publication, the newest first. `changed` is called after an undo. */
export function Versions({ deployment, publication, changed }: { deployment: string; publication: Publication; changed: () => void }) {
  const { name, version, history = [] } = publication;
  if (history.length < 2) return null;
  return (
    <details class="versions">
      <summary>History of {name}</summary>
      <ol class="revisions">
        {[...history].reverse().map((v) => (
          <li key={v.version} class="revision">
            <strong>Version {v.version}</strong>
            <Moment at={v.published_at} />
            {v.published_by && <span>by {v.published_by}</span>}
            <span class="what">{whatChanged(v)}</span>
            {v.version === version ? (
              <Mark look={{ word: "Current", sign: "info", tone: "busy" }} />
            ) : (
              <Opener kind="publications" about={`to version ${v.version} of ${name}`} dialog={(close) => <Undo deployment={deployment} name={name} to={v} changed={changed} close={close} />}>
                Go back…
              </Opener>
            )}
          </li>
        ))}
      </ol>
    </details>
  );
}

/** Shows what the return to a version would change, and makes it. */
function Undo({ deployment, name, to, changed, close }: { deployment: string; name: string; to: PublicationVersion; changed: () => void; close: () => void }) {
  const { version, selector = "" } = to;
  // During a trial, the user may choose the selector of that version instead. An empty one means all sites.
  const [sites, setSites] = useState<string | null>(null);
  const [query, flag] = sites === null ? ["", ""] : sites ? [`&selector=${encodeURIComponent(sites)}`, ` -l ${quote(sites)}`] : ["&all_clusters=true", " --all-clusters"];
  const path = `${deploymentPath(deployment, "publications", encodeURIComponent(name), "undo")}?to_version=${version}${query}`;
  return (
    <Confirm<PublishResult>
      title={`Go back to version ${version} of ${name}`}
      command={`oprc-pm objects publish ${quote(deployment)} ${name} --undo --to-version=${version}${flag}`}
      kind="publications"
      close={close}
      inputs={[sites]}
      preview={(allowed) => dryRun("POST", allowed.on(path))}
      action={(result) => (result.unchanged ? null : { name: `Publish version ${version} again` })}
      refusal={(error) =>
        isMistake(error) && (
          <button type="button" onClick={() => setSites(selector)}>
            {selector ? `Go back at the sites with ${selector}` : "Go back at all sites"}
          </button>
        )
      }
      done={changed}
    >
      {(result) => (result.unchanged ? <p>The present version has the same objects.</p> : <Differences result={result} />)}
    </Confirm>
  );
}

function Differences({ result }: { result: PublishResult }) {
  const { version, sites, entries, dropped, dropped_ids = [] } = result;
  return (
    <>
      <p>
        Version {version} goes to {counted(sites, "site")}, and changes {counted(result.new + result.changed, "object")}.
      </p>
      <ul>
        {entries.map((e) => (
          <li key={e.name}>
            <strong>{e.name}</strong> changes in {counted(e.new + e.changed, "object")}, such as {e.example}
          </li>
        ))}
      </ul>
      {dropped > 0 && (
        <p class="note">
          Objects that this version lacks stay as they are: {dropped_ids.slice(0, mostIds).join(", ")}
          {dropped > mostIds && ` and ${count(dropped - mostIds)} more`}.
        </p>
      )}
      <p class="note">A job that publishes the same source brings the fault back, so correct that source first.</p>
    </>
  );
}
