import { Ago, bytes, counted } from "./parts";
import type { Cluster, Unit, Vitals } from "./types";

// What the console says about the disks and the clocks of sites.

/** The fullest disk of a site, with the age of that figure. */
export function Disk({ vitals }: { vitals: Vitals | undefined }) {
  if (!vitals?.disk) return <>unknown</>;
  const { used_bytes: used, free_bytes: free } = vitals.disk;
  return (
    <>
      {Math.ceil((100 * used) / Math.max(used + free, 1))} % full, {bytes(free)} free{" "}
      <span class="soft">
        (<Ago at={vitals.at} /> ago)
      </span>
    </>
  );
}

/** How far off the clock of a site is. The measurement is good to a few seconds. */
export function clockText({ clock_ahead_seconds: ahead }: Vitals): string {
  const off = Math.abs(ahead);
  if (off <= 5) return "right";
  return (off < 120 ? counted(off, "second") : counted(Math.round(off / 60), "minute")) + (ahead < 0 ? " behind" : " ahead");
}

/** The node decides a cluster's worst trouble. */
export const stateOf = ({ health: h }: Cluster): string => (h.status === "Unhealthy" && h.agent && !h.agent.connected ? "Offline" : (h.trouble?.state ?? h.status));

/** Why a cluster needs attention, or "". */
export const troubleOf = ({ health: h }: Cluster): string => h.trouble?.why ?? ((h.status === "Healthy" ? h.vitals?.attention : h.message || h.reason) || "");

const losses: Record<string, string> = { always: "no acknowledged write", periodic: "about a second of writes" };

const lossOf = (u: Unit): string => (u.disk?.full === "earlier" ? "the writes since its volume was full" : (losses[u.disk?.sync ?? ""] ?? "up to 35 s of writes"));

/** What a power cut would lose of these units, and where to find the steps that improve it. It is false without a volume. */
export function powerCut(all: Unit[]) {
  const units = all.filter((u) => u.volume && u.served && u.phase !== "DELETING");
  const kinds = [...new Set(units.map(lossOf))].sort();
  const where = (loss: string) => (kinds.length > 1 ? " in " + counted(units.filter((u) => lossOf(u) === loss).length, "cluster") : "");
  const worse = units.find((u) => lossOf(u) !== losses[u.volume?.request?.sync ?? "always"]);
  return (
    units.length > 0 && (
      <>
        {kinds.map((loss) => loss + where(loss)).join("; ")}
        {worse && <>; for the steps, run <code>oprc-pm describe cluster {worse.cluster}</code></>}
      </>
    )
  );
}
