import { useState } from "preact/hooks";
import { Act, Dialog, preview } from "./actions";
import { deploymentPath, send } from "./api";
import { Failure, Loading, Mark, Moment, capital, counted, lookOf } from "./parts";
import { useRead } from "./read";
import { href, search } from "./route";
import type { Deployment, ObjectBackup, ObjectRestore, Unit } from "./types";

export const isOpenLoss = (b: ObjectBackup): boolean => !!b.loss && !b.loss.closed;

const mostSites = 10;
const mostConflicts = 5;

/** The sites of a deployment that have lost objects or may have, each with the words and the command of its verdict. */
export function LostObjects({ document, units }: { document: Deployment; units: Unit[] }) {
  const lost = units.filter((u) => u.verdict?.reason === "ObjectsLost" || u.verdict?.reason === "DataGridStartedEmpty");
  if (lost.length === 0) return null;
  return (
    <section aria-label="Lost objects">
      {lost.slice(0, mostSites).map(({ id, cluster, verdict }) => (
        <p class="note progress" key={cluster + id}>
          <Mark look={lookOf("Warning")} />
          <span>
            In <a href={href(["deployments", document.key, "backups"], { cluster })}>{cluster}</a>, {verdict?.message}.{" "}
            {verdict?.next && <>Run <code class="whole">{verdict.next}</code></>}
          </span>
        </p>
      ))}
      {lost.length > mostSites && <p class="soft">And in {counted(lost.length - mostSites, "more site")}.</p>}
    </section>
  );
}

function Reach({ backup: { id, objects, loss } }: { backup: ObjectBackup }) {
  return (
    <>
      Backup {id} has {counted(objects, "object")} of a former volume, until <Moment at={loss!.until} />.
      {loss!.known_from > loss!.until && <> The site's writes are known again from <Moment at={loss!.known_from} />.</>}
    </>
  );
}

/** The open losses of one site, with the ways to close them. */
export function Losses({ name, cluster, backups, changed }: { name: string; cluster: string; backups: ObjectBackup[]; changed: () => void }) {
  const [asked, ask] = useState<ObjectBackup | "mend" | null>(null);
  const open = backups.filter(isOpenLoss);
  const close = () => (ask(null), changed());
  if (open.length === 0) return null;
  return (
    <section aria-label="Open losses">
      {open.map((b) => (
        <div key={b.id}>
          <p class="note progress">
            <span>
              <Mark look={{ ...lookOf("Warning"), word: "Lost" }} /> <Reach backup={b} /> {!!b.loss?.conflicts && `The last recovery has left ${counted(b.loss.conflicts, "conflict")}.`}
            </span>
            <Act kind="deployments" about={b.id} onClick={() => ask(b)}>
              Dismiss…
            </Act>
          </p>
          {b.loss?.examples && (
            <ul>
              {b.loss.examples.slice(0, mostConflicts).map((c, i) => (
                <li key={i}>
                  <code>{c.id}</code>, entry <code>{c.key}</code>: lost <code>{c.lost}</code>, and {c.present === undefined ? "no import can write this object" : <>the site has <code>{c.present}</code></>}
                </li>
              ))}
            </ul>
          )}
        </div>
      ))}
      <p class="tools">
        <Act kind="deployments" look="main" onClick={() => ask("mend")}>
          Bring the objects back…
        </Act>
      </p>
      {asked === "mend" && <MendDialog name={name} cluster={cluster} close={close} />}
      {asked && asked !== "mend" && (
        <Dialog
          title={`Dismiss a loss of ${name} in ${cluster}`}
          command={`oprc-pm objects backups ${name} --cluster ${cluster} --dismiss ${asked.id}`}
          close={close}
          ready
          act={{ name: "Dismiss the loss", kind: "deployments", destroys: true, run: async () => void (await send(deploymentPath(name, "backups", asked.id, "dismiss") + search({ cluster }), { method: "POST" })) }}
        >
          <p>
            <Reach backup={asked} /> The site does not get them back, and its Warning ends. The backup stays pinned.
          </p>
        </Dialog>
      )}
    </section>
  );
}

function MendDialog({ name, cluster, close }: { name: string; cluster: string; close: () => void }) {
  const path = deploymentPath(name, "restores") + search({ cluster, backup: "lost" });
  const { value, error, retry } = useRead(() => preview<ObjectRestore>("POST", path), [path]);
  return (
    <Dialog
      title={`Bring back the lost objects of ${name} in ${cluster}`}
      command={`oprc-pm objects restore ${name} --cluster ${cluster} --from-backup lost`}
      close={close}
      ready={value !== null}
      act={{ name: "Bring them back", kind: "deployments", run: async () => void (await send(path, { method: "POST" })) }}
    >
      {error && (error.status === 409 ? <p class="note">{capital(error.message)}</p> : <Failure error={error} retry={retry} />)}
      {!value && !error && <Loading />}
      {value && (
        <ul>
          {value.losses?.map((b) => (
            <li key={b.id}>
              <Reach backup={b} />
            </li>
          ))}
          <li>The site keeps all entries that it has written. If it has none, the newest loss is restored, and calls fail for some seconds.</li>
        </ul>
      )}
    </Dialog>
  );
}
