import { useState } from "preact/hooks";
import { Act, Lack, Opener, useDoing } from "./actions";
import { ApiError, deploymentPath, get, post } from "./api";
import { DownloadObjects, lastLineOf } from "./download";
import { quote } from "./invoke";
import { Losses, isOpenLoss } from "./losses";
import { Ago, Empty, Failure, Moment, bytes, capital, count, counted } from "./parts";
import { Status, usePolling, useRead } from "./read";
import { RestoreDialog, RestoreList, stillHolds, useRestores } from "./restores";
import { search } from "./route";
import { SiteChoice, useSite } from "./site";
import { Table } from "./table";
import type { Deployment, ObjectBackup } from "./types";

const kindOf = (b: ObjectBackup): string => (b.replaced ? "replaced" : b.rescued ? "rescued" : b.merged ? "merged" : b.before ? `before-${b.before}` : b.left ? "left" : b.requested ? "requested" : "scheduled") + (b.pinned ? ", pinned" : "") + (isOpenLoss(b) ? ", lost" : "") + (b.damaged ? ", damaged" : "");

/** The backups of a deployment's objects in one of its clusters, and the ways to make, download and restore one. */
export function ObjectBackups({ document, clusters }: { document: Deployment; clusters: string[] }) {
  const { key } = document;
  const cluster = useSite() || (clusters[0] ?? "");
  const restores = useRestores(document);
  const here = restores.value?.filter((r) => r.cluster === cluster) ?? [];
  const news = [here[0]?.saved_as, here[0]?.ended_at, document.conditions?.find((c) => c.type === "ObjectsKept")?.message];
  const reading = useRead(() => get<ObjectBackup[]>(deploymentPath(key, "backups") + search({ cluster })), [key, cluster], news);
  usePolling(reading, 10_000);
  const { value: backups, error } = reading;
  const changed = (): void => (reading.retry(), restores.retry());
  const told = here.filter((r) => backups && stillHolds(r, backups));
  const changesUntil = backups?.find((b) => b.changes_until)?.changes_until;
  const restore = (backup?: string) => (close: () => void) => <RestoreDialog name={key} cluster={cluster} backup={backup} close={close} done={changed} />;
  const actions = (b: ObjectBackup) => (
    <div class="buttons">
      {document.volume_claim && (
        <Opener kind="deployments" busy={b.damaged} about={b.id} dialog={restore(b.id)}>
          Restore…
        </Opener>
      )}
      <DownloadObjects path={deploymentPath(key, "backups", b.id, "export") + search({ cluster })} name={`${key}-${b.id}`} about={b.id} />
    </div>
  );
  if (error?.status === 412) return <Empty>{capital(error.message)}.</Empty>;
  return (
    <>
      <div class="tools">
        {clusters.length > 1 && <SiteChoice clusters={clusters} chosen={cluster} />}
        <BackUp key={cluster} name={key} cluster={cluster} done={changed} />
        <Lack kind="deployments" what="make, download or restore a backup" />
      </div>
      {restores.error && <Status of={restores} />}
      {told.length > 0 && <RestoreList restores={told} changed={changed} />}
      <Status of={reading} />
      {backups?.length === 0 && <Empty>There is no backup of the objects yet.</Empty>}
      {!!backups?.length && (
        <>
          <Losses name={key} cluster={cluster} backups={backups} changed={changed} />
          {document.volume_claim && (
            <p class="tools">
              {changesUntil && (
                <span>
                  The collected changes reach until <Ago at={changesUntil} /> ago. The backups below come without the later ones.
                </span>
              )}
              <Opener kind="deployments" dialog={restore("latest")}>
                Restore the latest…
              </Opener>
              <Opener kind="deployments" dialog={restore()}>
                Restore to a time…
              </Opener>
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
              { title: "Actions", kind: "acts", cell: actions },
            ]}
          />
          {!document.volume_claim && (
            <p class="more soft">
              The objects are in memory. To write a backup to them, run <code>oprc-pm objects import {quote(key)} --from-backup ID</code>
            </p>
          )}
        </>
      )}
    </>
  );
}

/** The last line of the answer to a request for a backup. The lines before it only keep the connection alive. */
interface Outcome {
  backup?: ObjectBackup;
  warning?: string;
  error?: string;
}

/** Makes a backup of one cluster's objects now. */
function BackUp({ name, cluster, done }: { name: string; cluster: string; done: () => void }) {
  const { busy, error, run } = useDoing();
  const [made, setMade] = useState<Outcome>({});
  const make = async (): Promise<void> => {
    setMade({});
    const outcome = await lastLineOf<Outcome>(await post(deploymentPath(name, "backups") + search({ cluster })));
    done();
    if (!outcome.backup) throw new ApiError(outcome.error ?? "The connection was closed before the backup had ended.", 0);
    setMade(outcome);
  };
  return (
    <>
      <Act kind="deployments" busy={busy} onClick={() => void run(make)}>
        Back up now
      </Act>
      <span role="status">{busy ? "Making a backup…" : made.backup && `Backup ${made.backup.id} has ${counted(made.backup.objects, "object")}. ${capital(made.warning ?? "")}`}</span>
      {error && <Failure error={error} />}
    </>
  );
}
