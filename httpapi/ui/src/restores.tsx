import { useEffect, useState } from "preact/hooks";
import { Act, Dialog, Lack, preview, useDoing } from "./actions";
import { deploymentPath, read, send } from "./api";
import { quote } from "./invoke";
import { Losses, isOpenLoss } from "./losses";
import { Ago, Empty, Failure, type Look, Loading, Mark, Moment, Said, bytes, capital, count, counted } from "./parts";
import { useRead } from "./read";
import { href, route, search } from "./route";
import { useStore } from "./store";
import { Table } from "./table";
import type { Deployment, ObjectBackup, ObjectRestore } from "./types";

const hasEnded = (r: ObjectRestore): boolean => r.step === "Done" || r.step === "Canceled";

/** The restores of a deployment. No watch announces them, so they are read again and again: often while one runs. */
function useRestores(document: Deployment): { restores: ObjectRestore[]; again: () => void } {
  const { value, error, retry } = useRead(async () => (document.volume_claim ? (await read<ObjectRestore[]>(deploymentPath(document.key, "restores"))).body : []), [document.key, document.volume_claim]);
  const restores = value ?? [];
  useEffect(() => {
    if (!document.volume_claim) return;
    const timer = setTimeout(retry, restores.every(hasEnded) ? 10_000 : 1000);
    return () => clearTimeout(timer);
  }, [value, error]);
  return { restores, again: retry };
}

function lookOfRestore(r: ObjectRestore): Look {
  if (r.stuck) return { word: "Stuck", sign: "warning", tone: "warn" };
  if (r.step === "Done" && r.losses?.some(isOpenLoss)) return { word: "Conflicts", sign: "warning", tone: "warn" };
  if (r.step === "Done") return { word: "Done", sign: "check", tone: "good" };
  return r.step === "Canceled" ? { word: "Canceled", sign: "cross", tone: "calm" } : { word: r.step, sign: "moving", tone: "busy" };
}

function RestoreList({ restores, changed }: { restores: ObjectRestore[]; changed: () => void }) {
  const { busy, error, run } = useDoing();
  const cancel = (r: ObjectRestore) => () => void run(async () => void (await send(deploymentPath(r.deployment, "restores", "cancel") + search({ cluster: r.cluster }), { method: "POST" }))).then(changed);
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
  const { restores, again } = useRestores(document);
  const running = restores.filter((r) => !hasEnded(r));
  return running.length > 0 ? <RestoreList restores={running} changed={again} /> : null;
}

const kindOf = (b: ObjectBackup): string => (b.replaced ? "replaced" : b.rescued ? "rescued" : b.merged ? "merged" : b.before ? `before-${b.before}` : b.left ? "left" : b.requested ? "requested" : "scheduled") + (b.pinned ? ", pinned" : "") + (isOpenLoss(b) ? ", lost" : "") + (b.damaged ? ", damaged" : "");

/** The backups of a deployment's objects in one of its clusters, and the way to restore one. */
export function ObjectBackups({ document, clusters }: { document: Deployment; clusters: string[] }) {
  const { key } = document;
  const cluster = useStore(route).query.get("cluster") ?? clusters[0] ?? "";
  const { restores, again } = useRestores(document);
  const here = restores.filter((r) => r.cluster === cluster);
  const { value, error, retry } = useRead(async () => ({ cluster, list: (await read<ObjectBackup[]>(deploymentPath(key, "backups") + search({ cluster }))).body }), [key, cluster, here[0]?.saved_as, here[0]?.ended_at, document.conditions?.find((c) => c.type === "ObjectsKept")?.message]);
  const backups = value?.cluster === cluster ? value.list : null;
  const [chosen, setChosen] = useState<string | null>(null);
  const changesUntil = backups?.find((b) => b.changes_until)?.changes_until;
  const restore = (b: ObjectBackup) => (
    <Act kind="deployments" busy={b.damaged === true} about={b.id} onClick={() => setChosen(b.id)}>
      Restore…
    </Act>
  );
  return (
    <>
      {clusters.length > 1 && (
        <div class="tools">
          <select aria-label="Cluster" value={cluster} onChange={(e) => (location.hash = href(["deployments", key, "backups"], { cluster: e.currentTarget.value }))}>
            {[...new Set([...clusters, cluster])].map((c) => (
              <option key={c}>{c}</option>
            ))}
          </select>
        </div>
      )}
      {here.length > 0 && <RestoreList restores={here} changed={again} />}
      {error && (error.status === 412 ? <Empty>{capital(error.message)}.</Empty> : <Failure error={error} retry={retry} />)}
      {!backups && !error && <Loading />}
      {backups?.length === 0 && (
        <Empty>
          There is no backup of the objects yet. To make one, run <code>oprc-pm objects backups {quote(key)}{cluster && " --cluster " + quote(cluster)} --now</code>
        </Empty>
      )}
      {!!backups?.length && (
        <>
          <Losses name={key} cluster={cluster} backups={backups} changed={() => (retry(), again())} />
          {changesUntil && (
            <p class="tools">
              <span>
                The collected changes reach until <Ago at={changesUntil} /> ago. The backups below come without the later ones.
              </span>
              <Act kind="deployments" onClick={() => setChosen("latest")}>
                Restore the latest…
              </Act>
            </p>
          )}
          <Table
            label="Backups of objects"
            wraps
            keyOf={(b) => b.id}
            rows={backups}
            columns={[
              {
                title: "Made",
                kind: "name",
                cell: (b: ObjectBackup) => (
                  <>
                    <Moment at={b.created_at} />
                    <span class="below plain">
                      {kindOf(b)}, {counted(b.objects, "object")}
                    </span>
                  </>
                ),
              },
              { title: "Kind", kind: "class wide", cell: kindOf },
              { title: "Objects", kind: "number wide", cell: (b: ObjectBackup) => count(b.objects) },
              { title: "Size", kind: "number wide", cell: (b: ObjectBackup) => bytes(b.size) },
              { title: "Id", kind: "why", cell: (b: ObjectBackup) => b.id },
              { title: "Action", kind: "state", has: () => document.volume_claim, cell: restore },
            ]}
          />
          <p class="more soft">
            {document.volume_claim ? <Lack kind="deployments" what="restore a backup" /> : <>The objects are in memory. To write a backup to them, run <code>oprc-pm objects import {quote(key)} --from-backup ID</code></>}
          </p>
        </>
      )}
      {chosen && <RestoreDialog key={cluster} name={key} cluster={cluster} backup={chosen} close={() => (setChosen(null), again())} />}
    </>
  );
}

/** backup is an id, or a name such as latest. The restore takes the backup that the preview has shown. */
function RestoreDialog({ name, cluster, backup, close }: { name: string; cluster: string; backup: string; close: () => void }) {
  const pathFor = (id: string): string => deploymentPath(name, "restores") + search({ cluster, backup: id });
  const path = pathFor(backup);
  const [warnings, warn] = useState<string[]>([]);
  const { value, error, retry } = useRead(() => preview<ObjectRestore>("POST", path, undefined, warn), [path]);
  return (
    <Dialog
      title={`Restore the objects of ${name} in ${cluster}`}
      command={`oprc-pm objects restore ${name} --cluster ${cluster} --from-backup ${backup}`}
      close={close}
      ready={value !== null}
      act={{ name: "Replace the objects", kind: "deployments", destroys: true, run: async () => void (await send(pathFor(value?.backup.id ?? backup), { method: "POST" })) }}
    >
      {error && (error.status === 409 ? <p class="note">{capital(error.message)}</p> : <Failure error={error} retry={retry} />)}
      {!value && !error && <Loading />}
      {warnings.map((text) => <p class="note" key={text}>{capital(text)}.</p>)}
      {value && (
        <ul>
          <li>
            All objects are replaced by the {counted(value.backup.objects, "object")} of a backup that was made <Ago at={value.backup.created_at} /> ago.
          </li>
          <li>{value.replaces ? `Calls fail for some seconds. The present objects go into a backup, and stay on claim ${value.replaces}.` : "The present claim is gone or is being deleted, so its objects can't be saved."}</li>
          {value.deletes && (
            <li>
              Claim {value.claim}, which an earlier restore replaced, is deleted.{" "}
              {value.deletes.saved_as ? `Its objects are in backup ${value.deletes.saved_as}, and are saved again.` : "It is backed up first."}
            </li>
          )}
        </ul>
      )}
    </Dialog>
  );
}
