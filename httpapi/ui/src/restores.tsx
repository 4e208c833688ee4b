import { useState } from "preact/hooks";
import { Act, useDoing } from "./actions";
import { deploymentPath, get, post } from "./api";
import { Confirm, dryRun } from "./confirm";
import { isOpenLoss } from "./losses";
import { Ago, Failure, type Look, Mark, Moment, Said, capital, count, counted } from "./parts";
import { type Loaded, Status, usePolling, useRead } from "./read";
import { search } from "./route";
import type { Deployment, ObjectBackup, ObjectRestore } from "./types";

const hasEnded = (r: ObjectRestore): boolean => r.step === "Done" || r.step === "Canceled";

/** The restores of a deployment. No watch announces them, so they are read again and again: often while one runs. */
export function useRestores({ key, volume_claim }: Deployment): Loaded<ObjectRestore[]> {
  const reading = useRead(async () => (volume_claim ? get<ObjectRestore[]>(deploymentPath(key, "restores")) : []), [key, volume_claim]);
  usePolling(reading, reading.value?.some((r) => !hasEnded(r)) ? 1000 : 10_000);
  return reading;
}

/** Whether the outcome of a recovery still holds: the site's open losses are just those that it has left. */
export function stillHolds(r: ObjectRestore, backups: ObjectBackup[]): boolean {
  const open = (some: ObjectBackup[]): string => some.filter(isOpenLoss).map((b) => b.id).sort().join();
  return !r.mends || r.step !== "Done" || open(r.losses ?? []) === open(backups);
}

function lookOfRestore(r: ObjectRestore): Look {
  if (r.stuck) return { word: "Stuck", sign: "warning", tone: "warn" };
  if (r.step === "Done" && r.losses?.some(isOpenLoss)) return { word: "Conflicts", sign: "warning", tone: "warn" };
  if (r.step === "Done") return { word: "Done", sign: "check", tone: "good" };
  return r.step === "Canceled" ? { word: "Canceled", sign: "cross", tone: "calm" } : { word: r.step, sign: "moving", tone: "busy" };
}

export function RestoreList({ restores, changed }: { restores: ObjectRestore[]; changed: () => void }) {
  const { busy, error, run } = useDoing();
  const cancel = (r: ObjectRestore) => () => void run(() => post(deploymentPath(r.deployment, "restores", "cancel") + search({ cluster: r.cluster }))).then(changed);
  return (
    <section aria-label="Restores">
      {restores.map((r) => (
        <p class={r.stuck ? "note progress" : "progress"} key={r.cluster}>
          <Mark look={lookOfRestore(r)} />
          <span>
            {r.mends ? "Recovery of the losses" : "Restore of backup " + r.backup.id} in <strong>{r.cluster}</strong>, requested <Ago at={r.requested_at} /> ago.{" "}
            {r.message && <Said text={capital(r.message) + (r.objects ? ` (${count(r.objects)}${r.step === "Filling" ? " of " + count(r.backup.objects) : ""}).` : ".")} />}
          </span>
          {(r.step === "Filling" || r.step === "Mending") && (
            <Act kind="deployments" busy={busy} about={"in " + r.cluster} onClick={cancel(r)}>
              Cancel restore
            </Act>
          )}
        </p>
      ))}
      {error && <Failure error={error} />}
    </section>
  );
}

/** The restores that run or are stuck. */
export function RunningRestores({ document }: { document: Deployment }) {
  const reading = useRestores(document);
  const running = reading.value?.filter((r) => !hasEnded(r)) ?? [];
  return (
    <>
      {reading.error && <Status of={reading} />}
      {running.length > 0 && <RestoreList restores={running} changed={reading.retry} />}
    </>
  );
}

/** backup is an id, or latest. Without it the user chooses a time. The restore takes the backup that the preview has shown. */
export function RestoreDialog({ name, cluster, backup, close, done }: { name: string; cluster: string; backup?: string; close: () => void; done: () => void }) {
  const [time, setTime] = useState("");
  const wanted = backup ?? (time && new Date(time).toISOString());
  const pathFor = (id: string): string => deploymentPath(name, "restores") + search({ cluster, backup: id });
  const form = !backup && (
    <p>
      <label>
        Restore the objects as they were at this time, in your time zone
        <input type="datetime-local" step={1} max="9999-12-31T00:00" value={time} onInput={(e) => setTime(e.currentTarget.value)} />
      </label>
    </p>
  );
  return (
    <Confirm<ObjectRestore>
      title={`Restore the objects of ${name} in ${cluster}`}
      command={`oprc-pm objects restore ${name} --cluster ${cluster} --from-backup ${wanted || "TIME"}`}
      kind="deployments"
      close={close}
      form={form}
      inputs={[wanted]}
      preview={() => (wanted ? dryRun("POST", pathFor(wanted), undefined, (plan) => pathFor(plan.backup.id)) : null)}
      action={(plan) => (plan.id ? null : { name: "Replace the objects", destroys: true })}
      done={done}
    >
      {({ id, backup: { objects, created_at: at }, claim, replaces, deletes }) =>
        id ? (
          <p class="note">This backup is being restored already.</p>
        ) : (
          <ul>
            <li>
              All objects are replaced by the {counted(objects, "object")} of a backup as of <Moment at={at} />, which is <Ago at={at} /> ago.
            </li>
            <li>{replaces ? `Calls fail for some seconds. The present objects go into a backup, and stay on claim ${replaces}.` : "The present claim is gone or is being deleted, so its objects can't be saved."}</li>
            {deletes && (
              <li>
                Claim {claim}, which an earlier restore replaced, is deleted. {deletes.saved_as ? `Its objects are in backup ${deletes.saved_as}, and are saved again.` : "It is backed up first."}
              </li>
            )}
          </ul>
        )
      }
    </Confirm>
  );
}
