import { Opener } from "./actions";
import { deploymentPath } from "./api";
import { Confirm, dryRun } from "./confirm";
import { Verbatim } from "./object";
import { Mark, Moment, count, counted, lookOf } from "./parts";
import { href, search } from "./route";
import type { Deployment, ObjectBackup, ObjectRestore, Unit } from "./types";

export const isOpenLoss = (b: ObjectBackup): boolean => !!b.loss && !b.loss.closed;

const mostSites = 10;
const mostConflicts = 5;
const mostIds = 10;

/** The sites of a deployment that have lost objects or may have, each with the words and the command of its verdict. */
export function LostObjects({ document, units }: { document: Deployment; units: Unit[] }) {
  const lost = units.filter((u) => u.verdict?.reason === "ObjectsLost" || u.verdict?.reason === "DataGridStartedEmpty");
  if (lost.length === 0) return null;
  return (
    <section aria-label="Lost objects">
      {lost.slice(0, mostSites).map((unit) => (
        <p class="note progress" key={unit.cluster + unit.id}>
          <Mark look={lookOf("Warning")} />
          <span>
            In <a href={href(["deployments", document.key, "backups"], { cluster: unit.cluster })}>{unit.cluster}</a>, {unit.verdict?.message}.{" "}
            {unit.verdict?.next && <>Run <code class="whole">{unit.verdict.next}</code></>}
          </span>
          <Recover unit={unit} />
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
  const open = backups.filter(isOpenLoss);
  if (open.length === 0) return null;
  return (
    <section aria-label="Open losses">
      {open.map((b) => (
        <div key={b.id}>
          <p class="note progress">
            <span>
              <Mark look={{ ...lookOf("Warning"), word: "Lost" }} /> <Reach backup={b} /> {!!b.loss?.conflicts && `The last recovery has left ${counted(b.loss.conflicts, "conflict")}.`}
            </span>
            <Opener kind="deployments" about={b.id} dialog={(close) => <Dismissal name={name} cluster={cluster} id={b.id} close={close} done={changed} />}>
              Dismiss…
            </Opener>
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
        <Opener kind="deployments" look="main" dialog={(close) => <Recovery name={name} cluster={cluster} close={close} done={changed} />}>
          Bring the objects back…
        </Opener>
      </p>
    </section>
  );
}

/** The button that recovers the losses of a unit's site, if it has some and no recovery runs. */
export function Recover({ unit: { deployment_key: name, cluster, verdict, recovering } }: { unit: Unit }) {
  if (verdict?.reason !== "ObjectsLost" || recovering) return null;
  return (
    <Opener kind="deployments" about={`of ${name} in ${cluster}`} dialog={(close) => <Recovery name={name} cluster={cluster} close={close} done={() => (location.hash = href(["deployments", name, "backups"], { cluster }))} />}>
      Bring the objects back…
    </Opener>
  );
}

interface AtSite {
  name: string;
  cluster: string;
  close: () => void;
  done: () => void;
}

function Recovery({ name, cluster, ...ends }: AtSite) {
  return (
    <Confirm<ObjectRestore>
      {...ends}
      title={`Bring back the lost objects of ${name} in ${cluster}`}
      command={`oprc-pm objects restore ${name} --cluster ${cluster} --from-backup lost`}
      kind="deployments"
      preview={() => dryRun("POST", deploymentPath(name, "restores") + search({ cluster, backup: "lost" }))}
      action={(plan) => (plan.id || plan.step === "Done" ? null : { name: "Bring them back" })}
    >
      {({ id, step, losses }) =>
        id || step === "Done" ? (
          <p class="note">{id ? "A recovery runs already." : "The site has no open loss."}</p>
        ) : (
          <ul>
            {losses?.map((b) => (
              <li key={b.id}>
                <Reach backup={b} />
              </li>
            ))}
            <li>The site keeps all entries that it has written. If it has none, the newest loss is restored, and calls fail for some seconds.</li>
          </ul>
        )
      }
    </Confirm>
  );
}

function Dismissal({ name, cluster, id, ...ends }: AtSite & { id: string }) {
  return (
    <Confirm<ObjectBackup>
      {...ends}
      title={`Dismiss a loss of ${name} in ${cluster}`}
      command={`oprc-pm objects backups ${name} --cluster ${cluster} --dismiss ${id}`}
      kind="deployments"
      preview={() => dryRun("POST", deploymentPath(name, "backups", id, "dismiss") + search({ cluster }))}
      action={(b) => (isOpenLoss(b) ? { name: "Dismiss the loss", destroys: true } : null)}
    >
      {({ loss }) => {
        const { closed, lacking = 0, lacking_ids: ids = [] } = loss!;
        if (closed) return <p class="note">This loss is closed already.</p>;
        return (
          <>
            <p>
              Backup {id} has {counted(lacking, "object")} that the site's newest backup lacks, or has with other values
              {ids.slice(0, mostIds).map((one, i) => [i ? ", " : ": ", <code><Verbatim text={one} /></code>])}
              {lacking > mostIds && ` and ${count(lacking - mostIds)} more`}.
            </p>
            <p>The site does not get them back, and its Warning ends. The backup stays pinned.</p>
          </>
        );
      }}
    </Confirm>
  );
}
