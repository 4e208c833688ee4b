import { useState } from "preact/hooks";
import { Act, Lack, useDoing, useLack } from "./actions";
import { get, send } from "./api";
import { download } from "./download";
import { platform, pollSoon, session } from "./live";
import { Ago, Empty, Facts, Failure, Loading, Moment, Said, Until, bytes, counted } from "./parts";
import { Status, useRead } from "./read";
import { useStore } from "./store";
import { Table } from "./table";
import type { Platform, RunningBackup, StoredBackup } from "./types";

type Told = Platform["backup"];

export function Backups() {
  const told = useStore(platform)?.backup;
  return (
    <section aria-label="Backups">
      <h2>Backups</h2>
      <p class="soft">
        A backup holds the state of the control plane, such as packages and deployments. It does not hold the objects of classes: save those with <code>oprc-pm objects export</code>.
      </p>
      {told ? <Known told={told} /> : <Loading />}
    </section>
  );
}

function Known({ told }: { told: Told }) {
  const reader = useStore(session);
  const lack = useLack("backups");
  const [made, setMade] = useState<StoredBackup[]>([]);
  const places = told.destinations ?? [];
  return (
    <>
      <Facts
        of={[
          [
            "Newest backup",
            told.newest_at ? (
              <>
                <Ago at={told.newest_at} /> ago, {bytes(told.newest_bytes ?? 0)}
              </>
            ) : (
              "None yet"
            ),
          ],
          ["Next backup", !told.scheduled ? "No backups are scheduled" : told.next_at ? <Until at={told.next_at} /> : "Due now", "long"],
          ["Stored in", places.join(", "), "long"],
        ]}
      />
      {told.last_error && (
        <p class="reason bad">
          <span>
            {told.failing_since && (
              <>
                Backups have failed since <Moment at={told.failing_since} />:{" "}
              </>
            )}
            <Said text={told.last_error} />
          </span>
        </p>
      )}
      {places.length === 0 && (
        <p class="note">
          No backup destination is configured. Set <code>backup.directory</code> or <code>backup.s3</code>.
        </p>
      )}
      <Buttons told={told} possible={places.length > 0} done={setMade} />
      {made.map((m) => (
        <p role="status" key={m.destination}>
          Written and verified: {bytes(m.size)} in {m.destination}.
        </p>
      ))}
      {places.length > 0 && (lack ? <Lack kind="backups" what="list backups" /> : reader && <Kept own={told.cluster_id ?? ""} places={places.length} version={`${told.newest_at} ${made[0]?.name}`} />)}
    </>
  );
}

function Buttons({ told, possible, done }: { told: Told; possible: boolean; done: (made: StoredBackup[]) => void }) {
  const making = useDoing();
  const saving = useDoing();
  const [fetched, setFetched] = useState(0);
  const make = async (): Promise<void> => {
    done([]);
    pollSoon(); // tells how far it is
    try {
      done((await (await send("/api/v1/cluster/snapshots/run", { method: "POST" })).json()) as StoredBackup[]);
    } finally {
      pollSoon();
    }
  };
  const save = async (): Promise<void> => {
    setFetched(0);
    await download(send("/api/v1/cluster/snapshot"), "oprc.backup", setFetched);
  };
  return (
    <>
      <div class="buttons">
        {possible && (
          <Act kind="backups" look="main" busy={making.busy || told.running !== undefined} onClick={() => void making.run(make)}>
            Back up now
          </Act>
        )}
        <Act kind="state" look={possible ? undefined : "main"} busy={saving.busy} onClick={() => void saving.run(save)}>
          Download a fresh backup
        </Act>
        {possible && <Lack kind="backups" what="make a backup" />}
        <Lack kind="state" what="download a backup" />
      </div>
      <p class="soft hint">
        Command line:{" "}
        {possible && (
          <>
            <code>oprc-pm cluster snapshot run</code> or{" "}
          </>
        )}
        <code>oprc-pm cluster snapshot save FILE</code>
      </p>
      {(making.busy || told.running) && <Progress running={told.running} />}
      {saving.busy && <p role="status">Downloading: {bytes(fetched)} so far.</p>}
      {[making.error, saving.error].map((error) => error && <Failure key={error.message} error={error} />)}
    </>
  );
}

const steps: Record<RunningBackup["step"], string> = {
  reads: "Reading the state",
  writes: "Writing",
  checks: "Verifying",
};

/** How far a backup is, as far as the node that answers knows: another one may be making it. */
function Progress({ running }: { running: RunningBackup | undefined }) {
  if (!running) return <p role="status">Making a backup…</p>;
  const far = running.size > 0 ? `${bytes(running.done)} of ${bytes(running.size)}` : bytes(running.done);
  return (
    <p class="progress">
      <progress aria-label="Backup" max={running.size || 1} value={running.size ? running.done : undefined} />
      {steps[running.step]}: {far}, {running.destination}
    </p>
  );
}

const firstBackups = 5;

function Kept({ own, places, version }: { own: string; places: number; version: string }) {
  const reading = useRead(() => get<StoredBackup[]>("/api/v1/cluster/snapshots"), [], [version]);
  const { value } = reading;
  const [all, setAll] = useState(false);
  if (!value) return <Status of={reading} />;
  const ours = value.filter((b) => !own || !b.cluster_id || b.cluster_id === own).sort((a, b) => Date.parse(b.created_at) - Date.parse(a.created_at));
  const shown = all ? ours : ours.slice(0, firstBackups);
  const others = value.length - ours.length;
  return (
    <>
      <Status of={reading} />
      {ours.length === 0 ? <Empty>No backup has been made yet.</Empty> : <Table label="Backups" wraps keyOf={(b) => b.destination + "/" + b.name} rows={shown} columns={places > 1 ? columns : columns.filter((c) => c.title !== "Place")} />}
      {shown.length < ours.length && (
        <p class="more">
          <button type="button" onClick={() => setAll(true)}>
            Show all {counted(ours.length, "backup")}
          </button>
        </p>
      )}
      {others > 0 && <p class="soft more">The same place also holds {counted(others, "backup")} of other control planes.</p>}
    </>
  );
}

const columns = [
  { title: "Made", kind: "moment", cell: (b: StoredBackup) => <Moment at={b.created_at} /> },
  { title: "Size", kind: "number", cell: (b: StoredBackup) => bytes(b.size) },
  { title: "Place", kind: "class wide", cell: (b: StoredBackup) => <span title={b.destination}>{b.destination}</span> },
  { title: "Name", kind: "why", cell: (b: StoredBackup) => <span title={b.name}>{b.name}</span> },
];
